FROM docker.io/library/debian:12
# ./dev setup gets GCC and Python with it.
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
