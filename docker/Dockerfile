# The image of the demonstration in compose.yaml, which also says what has been tested.
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
# The native spm needs a linker.
RUN apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev
WORKDIR /source
COPY . .
RUN ./spm package --output /packages

FROM debian:12-slim
# The package names what the program needs. qemu-system-common has qemu-storage-daemon, which opens chains for merges, copies, imports and
# exports; dmsetup is for --activation dm --tail. Imports need the certificates and the decompressors.
RUN --mount=type=bind,from=build,source=/packages,target=/packages apt-get update \
    && apt-get install -y --no-install-recommends /packages/ovirt-spm_*.deb qemu-system-common dmsetup \
        ca-certificates bzip2 xz-utils zstd \
    && rm -rf /var/lib/apt/lists/* \
    && mkdir -p /var/lib/spm /run/spm
VOLUME /var/lib/spm
EXPOSE 7400
STOPSIGNAL SIGTERM
ENTRYPOINT ["spm"]
