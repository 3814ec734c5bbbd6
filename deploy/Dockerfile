# The image contains only the program, as one static file, with an unprivileged user and a folder for the data.
#
#   docker build -t archipel -f deploy/Dockerfile .
#
# The image for learners also has Python, Node and a shell:
#
#   docker build -t archipel-learn -f deploy/Dockerfile --target learn .
#
# To use a program that was built elsewhere, replace the first stage by a folder with the program, its bill of materials
# and an empty folder `data`:
#
#   docker build -t archipel -f deploy/Dockerfile --build-context build=FOLDER .

# CPython for the labs in the book's page is built with the packages of Debian 12.
FROM rust:1.100-slim-bookworm AS build
COPY --from=mambaorg/micromamba:2.3.0 /bin/micromamba /usr/local/bin/
WORKDIR /source
COPY . .
RUN target="$(uname -m)-unknown-linux-musl" \
    && rustup target add "$target" \
    && cargo xtask play \
    && cargo rustc --locked --release --package archipel --target "$target" -- -C strip=debuginfo \
    && cp "target/$target/release/archipel" /archipel \
    && cargo xtask bom && cp target/release/archipel.cdx.json target/release/third-party-licences.txt / \
    && mkdir /data
WORKDIR /

# A producer and a worker of examples/queue: `--target examples`.
FROM build AS build-examples
RUN cd /source && target="$(uname -m)-unknown-linux-musl" \
    && cargo build --locked --release --package archipel-client --examples --target "$target" \
    && cp "target/$target/release/examples/producer" "target/$target/release/examples/worker" /

FROM node:24-trixie-slim AS learn-node

# For learners: the course, Python, Node, and the tools that the book's commands use.
FROM python:3.13-slim-trixie AS learn
RUN apt-get update \
    && apt-get install --yes --no-install-recommends curl git libstdc++6 procps tini \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 1000 --create-home --home-dir /course --shell /bin/bash learner
COPY --from=learn-node /usr/local/bin/node /usr/local/bin/node
COPY --from=build /archipel /usr/local/bin/archipel
RUN chmod 755 /usr/local/bin/archipel && archipel --version && node --version
USER learner
WORKDIR /course
EXPOSE 7500
# The first process of a container would ignore Ctrl-C, and would have to collect the programs that a lab has killed.
ENTRYPOINT ["tini", "--"]
CMD ["archipel", "learn", "--listen", "0.0.0.0", "--no-open"]

FROM scratch AS examples
COPY --from=build-examples /producer /worker /usr/local/bin/
USER 65532:65532

FROM scratch
COPY --from=build /archipel /usr/local/bin/archipel
# The bill of materials, for tools that look for vulnerable packages.
COPY --from=build /archipel.cdx.json /third-party-licences.txt /usr/share/doc/archipel/
# A new volume takes its owner from this folder.
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
WORKDIR /data
EXPOSE 3000 4000
VOLUME /data
STOPSIGNAL SIGTERM
# A node is ready when it serves linearizable reads and can get writes committed.
HEALTHCHECK --interval=2s --timeout=4s --start-period=10s --retries=2 \
    CMD ["/usr/local/bin/archipel", "status", "--ready", "--cluster", "127.0.0.1:3000"]
ENTRYPOINT ["/usr/local/bin/archipel"]
CMD ["node", "--dir", "/data/node", "--listen", "0.0.0.0"]
