# An image for the chart's backups: that of deploy/Containerfile, with rclone. In this folder:
#   docker build -f backup.Containerfile -t cartwheel-backup:0.6.0 .
ARG BASE=cartwheel:0.6.0
FROM $BASE
USER root
RUN apt-get update \
 && apt-get install -y --no-install-recommends rclone ca-certificates \
 && rm -rf /var/lib/apt/lists/*
USER 999:999
