# `make compatibility` writes this from deploy/monitoring/alerts.yml.
groups:
  - name: cartwheel
    rules:
      - alert: CartwheelNodeDown
        expr: >-
          up{job="cartwheel"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} does not answer.
          action: >-
            Start it; its log says why it has ended. If its disk is lost, run `cartwheelctl replace`. Stop no other
            node.
      - alert: CartwheelMemberUnreachable
        expr: >-
          count without (instance, pod, id) (cartwheel_member_up == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} nodes do not reach {{ $labels.member }}.
          action: >-
            If that node runs, check the bus port in the firewall, and its announced address. `cartwheelctl status`
            shows each node's view.
      - alert: CartwheelNotReady
        expr: >-
          cartwheel_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot serve reads and writes.
          action: >-
            Ask its /ready, which names the reason. Usually other nodes must be started.
      - alert: CartwheelRequestsFail
        expr: >-
          rate(cartwheel_no_quorum_total[1m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            Clients of {{ $labels.instance }} get -NOQUORUM.
          action: >-
            Run `cartwheelctl status`, and start the nodes that are down. If none is, check links and disks.
      - alert: CartwheelStrictNoMajority
        expr: >-
          count without (db) (cartwheel_strict_no_majority == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $value }} strict databases refuse the clients of {{ $labels.instance }}.
          action: >-
            Start the nodes that are down, and check the links. If that is not possible or does not help,
            `cartwheelctl status` names the way out.
      - alert: CartwheelDatabaseNotServing
        expr: >-
          cartwheel_database_not_serving == 1 unless cartwheel_strict_no_majority == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            Database {{ $labels.db }} does not serve the clients of {{ $labels.instance }}.
          action: >-
            Run `cartwheelctl status` at that node. It names the cause and the way out.
      - alert: CartwheelStrictReplicaBehind
        expr: >-
          count without (db) (max without (instance, pod) (cartwheel_strict_replica_behind) == 1)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.member }} is behind in {{ $value }} strict databases. One more failure may stop them.
          action: >-
            Stop no other node. Start the nodes that are down, and check that one's disk and links.
      - alert: CartwheelSiteSilent
        expr: >-
          count without (instance, pod, state, own) (cartwheel_site_info{state="silent"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $value }} nodes hear no node of site {{ $labels.site }}.
          action: >-
            Start its nodes, or mend the link. It gets its writes when it returns. `cartwheelctl status` says how to go
            on without it.
      - alert: CartwheelSiteLags
        expr: >-
          max without (instance, pod) (cartwheel_site_lag_seconds > 60 and ignoring (state, own)
          cartwheel_site_info{state="normal"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Site {{ $labels.site }} answers, but may lack the writes of the last {{ $value }} s.
          action: >-
            Check its nodes, and whether the link carries all writes. If cartwheel_site_bytes_dropped_total grows only
            in bursts, raise site-buffer.
      - alert: CartwheelSiteBehind
        expr: >-
          max without (instance, pod) (cartwheel_site_behind_seconds > 60 and ignoring (state, own)
          cartwheel_site_info{state="normal"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Site {{ $labels.site }} answers, but another site may lack its writes of the last {{ $value }} s.
          action: >-
            Run `cartwheelctl status` in both sites, and check the link. Move no clients away from that site meanwhile.
      - alert: CartwheelSiteEmptied
        expr: >-
          count without (instance, pod, state, own) (cartwheel_site_info{state="emptied", own="1"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            Site {{ $labels.site }} has lost data, and has not got it back yet.
          action: >-
            Send its clients to another site. Start all nodes of the other sites, and check the link.
      - alert: CartwheelOverloaded
        expr: >-
          rate(cartwheel_busy_refusals_total[1m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            Clients of {{ $labels.instance }} get -BUSY.
          action: >-
            Spread the clients over the nodes, or add nodes.
      - alert: CartwheelSlowCommands
        expr: >-
          histogram_quantile(0.99, sum without (cmd) (rate(redis_commands_latencies_usec_bucket{job="cartwheel",
          cmd!~"dyn.repair|dyn.backup.*|save|wait.*|auth|hello"}[5m]))) > 250000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            One in a hundred commands at {{ $labels.instance }} takes over 250 ms.
          action: >-
            Read its SLOWLOG. If cartwheel_cold_waits_total grows, the data needs more memory or a faster disk.
      - alert: CartwheelDiskFilling
        expr: >-
          cartwheel_disk_free_bytes / cartwheel_disk_size_bytes < 0.1 and redis_aof_enabled == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is over 90 % full.
          action: >-
            Enlarge the disk, delete data, or add nodes.
      - alert: CartwheelDiskFull
        expr: >-
          redis_aof_last_write_status{job="cartwheel"} == 0 and redis_aof_enabled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} refuses new values.
          action: >-
            Free some room. The node then takes values again by itself.
      - alert: CartwheelMemoryFull
        expr: >-
          redis_aof_last_write_status{job="cartwheel"} == 0 and redis_aof_enabled == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} is at its maxmemory, and can evict nothing. Clients get -OOM.
          action: >-
            Raise maxmemory, delete keys, or choose a maxmemory-policy that evicts them.
      - alert: CartwheelDiskDamage
        expr: >-
          increase(cartwheel_records_set_aside_total[1h]) > 0 or (cartwheel_records_set_aside_total > 0 and
          redis_uptime_in_seconds < 3600)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has found damaged records.
          action: >-
            Other replicas repair them. Replace the disk before it damages more.
      - alert: CartwheelMayLackWrites
        expr: >-
          cartwheel_may_have_lost == 1 and cartwheel_members > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} may lack writes, and has yet to compare with enough replicas.
          action: >-
            Start the nodes that are down. Stop no other node.
      - alert: CartwheelChangeStuck
        expr: >-
          cartwheel_ring_phase > 0 unless on (job) sum by (job)
          (rate(cartwheel_transfer_bytes_received_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A change of the ring makes no progress.
          action: >-
            `cartwheelctl status` names the nodes that it waits for. Start or remove them.
      - alert: CartwheelForeignRing
        expr: >-
          cartwheel_foreign_rings > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} has met another ring with its name. Clients may write to both.
          action: >-
            Its log has the address. Stop the wrong ring, or correct the seeds. If two sites have
            gone apart, remove one.
      - alert: CartwheelClockWrong
        expr: >-
          abs(cartwheel_clock_skew_seconds) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} is {{ $value }} s off.
          action: >-
            Fix its time service (NTP). Until then, the node uses the ring's time.
      - alert: CartwheelBackupFailed
        expr: >-
          redis_rdb_last_bgsave_status{job="cartwheel"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The last SAVE or BGSAVE of {{ $labels.instance }} has failed.
          action: >-
            Its log says why. Mend that, and send BGSAVE again.
      - alert: CartwheelBackupOld
        expr: >-
          time() - (max by (job) (cartwheel_last_backup_timestamp_seconds) > 0) > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The last backup of {{ $labels.job }} is more than two days old.
          action: >-
            Run `cartwheelctl backup`, and find out why its job or its follower has not.
      - alert: CartwheelFollowerLags
        expr: >-
          min without (instance, pod) (cartwheel_follower_lag_seconds) > 180
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            The follower "{{ $labels.follower }}" lacks the writes of the last {{ $value }} s.
          action: >-
            Read the log of its cartwheelctl, check its disk or its target, and start it again. If you have ended it
            for good, silence this alert: the nodes forget a follower after a day.
      - alert: CartwheelImportSilent
        expr: >-
          min by (job) (cartwheel_import_silence_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            An import into {{ $labels.job }} has lost its follower, and expired keys take room.
          action: >-
            `cartwheelctl status` names its source. Run that import again, or end it with --detach.
      - alert: CartwheelManySiblings
        expr: >-
          increase(cartwheel_siblings_past_warn_total[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            A key at {{ $labels.instance }} has passed siblings-warn. At siblings-max, it refuses further siblings.
          action: >-
            Its log names the key, and `cartwheelctl conflicts` counts the values. Merge them, and let the client
            pass the context of its DYN.GET to DYN.PUT.
      - alert: CartwheelResolverFails
        expr: >-
          increase(cartwheel_resolver_failures_total[10m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            A resolver fails at {{ $labels.instance }}, so reads of its keys in conflict get an error.
          action: >-
            The error names the function. Correct it, load it, and send DYN.RESOLVER SET again. DYN.GET still shows
            the values.
      - alert: CartwheelWrongPasswords
        expr: >-
          rate(cartwheel_wrong_passwords_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} keeps getting wrong passwords.
          action: >-
            Its log names the addresses, and ACL LOG the users. Correct the client, or block it.
      - alert: CartwheelCertificateExpires
        expr: >-
          (cartwheel_certificate_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            A certificate of {{ $labels.instance }}, or its authority, expires within two weeks.
          action: >-
            Replace its files. The node loads them by itself, or its log says why not.
