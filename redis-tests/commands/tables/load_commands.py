"""HOTKEYS, COMMANDLOG and the filters of clients, in the form of later_commands.py."""

START = "HOTKEYS START METRICS"
HOTKEYS = f"""
HOTKEYS GET => $-1
HOTKEYS STOP => $-1
HOTKEYS RESET => +OK
HOTKEYS x => -ERR unknown subcommand 'x'. Try HOTKEYS HELP.
HOTKEYS GET x => -ERR wrong number of arguments for 'hotkeys|get' command
HOTKEYS START => -ERR METRICS parameter is required
HOTKEYS START COUNT 1 METRICS 1 CPU => -ERR METRICS parameter is required
{START} => -ERR METRICS parameter is required
{START} 0 CPU => -ERR METRICS count must be > 0 and <= 2
{START} 3 CPU NET CPU => -ERR METRICS count must be > 0 and <= 2
{START} 2 CPU => -ERR METRICS count does not match number of metric types provided
{START} 2 cpu CPU => -ERR METRICS CPU defined more than once!
{START} 2 NET net => -ERR METRICS NET defined more than once!
{START} 1 x => -ERR METRICS no valid metrics passed. Supported: CPU|NET
{START} 1 CPU COUNT 0 => -ERR COUNT must be between 1 and 64
{START} 1 CPU COUNT 65 => -ERR COUNT must be between 1 and 64
{START} 1 CPU COUNT => -ERR syntax error
{START} 1 CPU x 1 => -ERR syntax error
{START} 1 CPU DURATION 0 => -ERR DURATION must be between 1 and 1000000
{START} 1 CPU DURATION 1000001 => -ERR DURATION must be between 1 and 1000000
{START} 1 CPU SAMPLE x => -ERR SAMPLE ratio must be positive
{START} 1 CPU SAMPLE 3000000000 => -ERR SAMPLE ratio must be positive
HOTKEYS GET => $-1
{START} 2 CPU x COUNT 1 COUNT 64 => +OK
{START} 1 CPU => -ERR hotkey tracking session already in progress
HOTKEYS RESET => -ERR hotkey tracking session in progress, stop tracking first
HOTKEYS STOP => +OK
HOTKEYS STOP => $-1
HOTKEYS RESET => +OK
HELLO 3
HOTKEYS GET => _
HOTKEYS STOP => _
"""

WRONG_LOG = "-ERR type should be one of the following: slow, large-request, large-reply"
COMMANDLOG = f"""
COMMANDLOG GET 1 => -ERR wrong number of arguments for 'commandlog|get' command
COMMANDLOG GET -2 slow => -ERR count should be greater than or equal to -1
COMMANDLOG GET x y => -ERR count should be greater than or equal to -1
COMMANDLOG GET 1 x => {WRONG_LOG}
COMMANDLOG LEN x => {WRONG_LOG}
COMMANDLOG RESET x => {WRONG_LOG}
COMMANDLOG RESET Large-Request => +OK
COMMANDLOG LEN large-request => :0
COMMANDLOG GET -1 large-request => *0
COMMANDLOG GET 0 slow => *0
CONFIG GET commandlog-reply-larger-than => *2 $28 commandlog-reply-larger-than $7 1048576
CONFIG GET commandlog-large-request-max-len => *2 $32 commandlog-large-request-max-len $3 128
"""

CLIENT_FILTERS = """
CLIENT LIST NOT-ID 0 => -ERR client-id should be greater than 0
CLIENT LIST NOT-ID x => -ERR syntax error
CLIENT LIST NOT-TYPE x => -ERR Unknown client type 'x'
CLIENT LIST NOT-USER x => -ERR No such user 'x'
CLIENT LIST NOT-IDLE 1 => -ERR syntax error
CLIENT LIST SKIPME x => -ERR syntax error
CLIENT LIST NAME => -ERR syntax error
CLIENT LIST MAXAGE 0 => -ERR maxage should be greater than 0
CLIENT LIST IDLE 0 => -ERR idle should be greater than 0
CLIENT LIST IDLE x => -ERR idle is not an integer or out of range
CLIENT LIST FLAGS NZ => -ERR Unknown flags found in the provided filter: NZ
CLIENT LIST not-flags Z => -ERR Unknown flags found in the NOT-FLAGS filter: Z
CLIENT LIST DB 16 => -ERR DB number should be between 0 and 15
CLIENT LIST not-db -1 => -ERR NOT-DB number should be between 0 and 15
CLIENT LIST NOT-DB x => -ERR NOT-DB is not an integer or out of range
CLIENT LIST CAPA x => -ERR Unknown capa found in the provided filter: x
CLIENT LIST NOT-CAPA x => -ERR Unknown capa found in the NOT-CAPA filter: x
CLIENT LIST FLAGS AbBcdeEiIMNOPrRStTuUx => $0
CLIENT LIST TYPE primary => $0
CLIENT LIST NAME "" => $0
CLIENT KILL ID 99999998 99999999 => :0
CLIENT KILL ID 99999998 x => -ERR syntax error
CLIENT KILL NAME a b => -ERR syntax error
"""

TABLES = [
    (HOTKEYS, {"Redis": (8, 8)}),
    (COMMANDLOG, {"Valkey": (9, 0)}),
    (CLIENT_FILTERS, {"Valkey": (9, 1)}),
]
