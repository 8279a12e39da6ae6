# The compiler and the Python of ./dev, which are newer than Debian's (ADR 69). ./dev sources this
# file. Each comes from PATH if that has it, and otherwise from conda-forge into .cache/toolchain.
# shellcheck shell=bash disable=SC2154

toolchain=$root/.cache/toolchain
python_version=$(<"$root/.python-version")
venv=$root/.cache/python

export PATH=$toolchain/bin:$PATH
export LD_LIBRARY_PATH=$toolchain/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}

# from_conda NAME PACKAGE DESCRIPTION: installs PACKAGE into $toolchain/NAME.
from_conda() {
  command -v micromamba >/dev/null ||
    fail "$3 is not in PATH. Install it, or install micromamba, with which ./dev gets it from conda-forge."
  mkdir -p "$toolchain/bin" "$root/.cache/logs"
  rm -rf "${toolchain:?}/$1"
  with_elapsed "installing $3 from conda-forge" "$root/.cache/logs/toolchain.log" \
    micromamba create --yes --prefix "$toolchain/$1" --override-channels --channel conda-forge "$2"
}

# ensure_gcc COMMAND VERSION PROCESSOR: afterwards COMMAND is a GCC of at least VERSION that compiles
# for PROCESSOR, with the headers and libraries of Debian.
ensure_gcc() {
  local command=$1 version=$2 processor=$3 found
  found=$("$command" -dumpversion 2>/dev/null) || found=0
  ((${found%%.*} < version)) || return 0
  from_conda "$processor" "gxx_impl_linux-${processor#x86_}>=$version" "$command $version"
  local compiler=$toolchain/$processor/bin/$processor-conda-linux-gnu-g++
  # conda's specs write its directory into each program, and lack Debian's multiarch directories.
  {
    "$compiler" -dumpspecs
    printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$processor"
  } >"$(dirname "$("$compiler" -print-libgcc-file-name)")/specs"
  if [[ $command == g++ ]]; then
    mkdir -p "$toolchain/lib"
    ln -sf "$toolchain/$processor"/lib/lib{stdc++,gcc_s,asan,tsan,ubsan}.so.? "$toolchain/lib"
  fi
  printf '#!/bin/bash\nexec %q --sysroot=/ "$@"\n' "$compiler" >"$toolchain/bin/$command"
  chmod +x "$toolchain/bin/$command"
  hash -r
}

# Afterwards $venv has the packages of tools/requirements.txt.
ensure_python() {
  local wanted python=python$python_version log=$root/.cache/logs/toolchain.log
  wanted=$(printf '%s\n' "$root" "$python_version" && cat "$root/tools/requirements.txt")
  mkdir -p "$root/.cache/logs"
  {
    flock 9
    [[ ! -x $venv/bin/python || $(cat "$venv/installed" 2>/dev/null) != "$wanted" ]] || return 0
    # pyenv reads .python-version in the working directory.
    if ! (cd "$root" && "$python" -c '' 2>/dev/null); then
      from_conda python "python=$python_version" "Python $python_version"
      python=$toolchain/python/bin/python
    fi
    (cd "$root" && "$python" -m venv --clear "$venv")
    with_elapsed 'installing the Python packages' "$log" \
      "$venv/bin/python" -m pip install --no-compile --requirement "$root/tools/requirements.txt"
    printf '%s\n' "$wanted" >"$venv/installed"
  } 9>"$venv.lock"
}
