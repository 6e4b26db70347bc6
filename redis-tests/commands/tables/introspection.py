"""The commands that test_introspection.py sends to redis-server and to Cartwheel."""

# Lines of commands, asked of both servers in this order.
COMMAND = """
    command getkeys nosuch a
    command getkeys ping a
    command getkeys get a b
    command getkeys mset a b c d
    command getkeys memory usage k
    command getkeysandflags get a
    command getkeysandflags set a b
    command getkeysandflags set a b get
    command getkeysandflags mset a b c d
    command getkeysandflags bitfield k get u8 0
    command getkeysandflags bitfield k get u8 0 incrby u8 0 1
    command getkeysandflags bitop and a b c
    command getkeysandflags pfcount a b
    command getkeys lcs a b
    command getkeys sort a
    command getkeys sort a by b get c limit 1 2 store d store e
    command getkeys sort a limit store b get store c
    command getkeys sort a store
    command getkeysandflags sort a store b
    command getkeysandflags sort_ro a by b
    command getkeysandflags ping b
    command getkeysandflags client id
    command getkeys client nosuch
    command info nosuch get|key config|get|key
    command info get
    command list filterby
    command list filterby module x
    command list filterby aclcat x
    command list filterby pattern x y
    command list filterby pattern set
    command list x
    command docs nosuch
    command nosuch
    command count x
"""

CONFIG = """
    config get
    config set maxmemory
    config set nosuch b
    config set timeout 1 timeout
    config set timeout 1 timeout 2
    config set timeout 1 nosuch 1
    config set timeout abc
    config set timeout -1
    config set TIMEOUT abc
    config get TIMEOUT
    config set protected-mode abc
    config set proto-max-bulk-len 1
    config set proto-max-bulk-len abc
    config set slowlog-max-len -1
    config set slowlog-max-len abc
    config set slowlog-log-slower-than -2
    config set slowlog-log-slower-than abc
    config set latency-monitor-threshold -1
    config set latency-tracking abc
    config set latency-tracking-info-percentiles "10 a"
    config set latency-tracking-info-percentiles "10 101"
    config set latency-tracking-info-percentiles ""
    config get latency-tracking-info-percentiles
    config set latency-tracking-info-percentiles "0.0 50 99.99 100"
    config get latency-tracking-info-percentiles
    config set notify-keyspace-events abc
    config set notify-keyspace-events KEA
    config get notify-keyspace-events
    config set notify-keyspace-events Kg$xe
    config get notify-keyspace-events
    config set notify-keyspace-events nmEKdtezxhsl$
    config get notify-keyspace-events
    config set notify-keyspace-events ""
    config set client-output-buffer-limit "abc 1 2 3"
    config set client-output-buffer-limit "normal 1 2"
    config set client-output-buffer-limit "normal a 2 3"
    config set enable-debug-command local
    config set daemonize yes
    config set databases 3
    config set maxmemory abc
    config rewrite
    config resetstat x
    config resetstat
    config nosuch
"""

LOGS = """
    slowlog get abc
    slowlog get -2
    slowlog get 1 2
    slowlog nosuch
    slowlog
    slowlog help x
    config set slowlog-log-slower-than -1
    slowlog reset
    slowlog len
    slowlog get
    config set slowlog-log-slower-than 10000
    latency history
    latency history x
    latency graph
    latency graph x
    latency histogram x
    latency reset x
    latency reset
    latency latest
    latency nosuch
    latency help x
    config set latency-monitor-threshold 50
    debug sleep 0.06
    config set latency-monitor-threshold 0
    latency history COMMAND
    latency reset command
    latency reset command
"""

REST = """
    debug
    debug sleep
    debug sleep a
    debug sleep 0 1
    debug nosuch
    debug jmap
    debug set-active-expire
    debug set-active-expire 0
    debug set-active-expire 1
    debug object
    debug object nosuch
    debug error "XX hello"
    debug log hi
    memory usage
    memory usage nosuch
    memory usage nosuch samples
    memory usage nosuch samples -1
    memory usage nosuch samples x
    memory usage nosuch nosuch 1
    memory purge
    memory nosuch
    role
    role x
    acl cat nosuch
    acl cat a b
    acl getuser x
    acl getuser default
    acl list
    acl users
    acl whoami
    acl genpass 0
    acl genpass 5000
    acl genpass x
    acl genpass 1 2
    acl dryrun x get a
    acl dryrun default nosuch
    acl dryrun default get
    acl dryrun default get a
    acl dryrun default config nosuch
    acl log
    acl log reset
    acl log x
    acl log 5
    acl log 1 2
    acl deluser default
    acl deluser foo
    acl deluser foo default
    acl nosuch
    acl whoami x
    module nosuch
    function flush x
    function flush
    function flush sync
    function flush sync x
    function list
    function list x
    function list libraryname
    function list withcode libraryname x
    function list withcode withcode
    function kill
    function delete x
    lolwut version x
    info nosuch
    info nosuch nosuch2
"""
