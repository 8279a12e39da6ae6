# Adds a tagged version to the branch gh-pages, and pushes its images to GitHub's registry.
# docs/internals/releasing.md lists the settings that the repository needs.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
concurrency: release
defaults:
  run:
    shell: bash
jobs:
  release:
    runs-on: ubuntu-24.04
    container:
      image: docker.io/library/debian:12
    environment: release
    timeout-minutes: 120
    steps:
      - name: Install git, without which the checkout is no repository
        run: |
          apt-get update && apt-get install --yes --no-install-recommends bzip2 ca-certificates git
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - uses: actions/checkout@v4
        with:
          ref: gh-pages
          path: build/release
      - name: Check that the tag names the version
        run: |
          grep -Fx "  version: '${GITHUB_REF_NAME#v}'," meson.build
      - name: Import the key, and log in to the registry
        env:
          SECRET_KEY: ${{ secrets.RELEASE_SECRET_KEY }}
          TOKEN: ${{ github.token }}
        run: |
          ./dev setup --group release --group push
          gpg --batch --import <<<"$SECRET_KEY"
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
      - name: Build
        env:
          URL: ${{ vars.RELEASE_URL }}
          KEY: ${{ vars.RELEASE_KEY }}
        run: ./dev release --url "$URL" --key "$KEY" --registry "ghcr.io/${GITHUB_REPOSITORY,,}"
      - name: Publish
        working-directory: build/release
        run: |
          touch .nojekyll
          git add --all
          git -c user.name="$GITHUB_ACTOR" -c user.email="$GITHUB_ACTOR@users.noreply.github.com" \
            commit --message "release: $GITHUB_REF_NAME"
          git push
