"""Prints the results of run_bench as tables."""

LATENCIES = ["p50_ms", "p99_ms", "p999_ms", "max_ms", "longest_stall_ms"]


def table(header, rows):
    widths = [max(len(row[i]) for row in [header] + rows) for i in range(len(header))]
    for row in [header, ["-" * width for width in widths]] + rows:
        first = row[0].ljust(widths[0])
        print("  ".join([first] + [cell.rjust(width) for cell, width in zip(row[1:], widths[1:])]))
    print()


def number(value, digits=2):
    return "" if value is None else f"{value:.{digits}f}"


def print_throughput(results):
    table(["requests/s", "median", "spread", "to redis"],
          [[r["what"], f"{r['median']:,.0f}", f"{100 * r['spread']:.0f} %", number(r["ratio"])]
           for r in results])


def print_latency(results):
    table(["latency in ms, open loop", "p50", "p99", "p99.9", "max", "stall"],
          [[f"{r['what']}, {r['rate']:,}/s"] + [number(r[name]) for name in LATENCIES]
           for r in results])


def print_stalls(results):
    table(["a node that stands still, ms", "p50", "p99", "p99.9", "max"],
          [[r["what"]] + [number(r[name]) for name in LATENCIES[:4]] for r in results])


def print_coordination(results):
    rows = [[f"{r['what']}, {r['rate']:,}/s, {name}", number(f["random"], 3), number(f["first"], 3),
             number(f["ratio"]), number(f["paper"])]
            for r in results
            for name, f in (("average", r["mean_ms"]), ("p99.9", r["p999_ms"]))]
    table(["coordination in ms", "any node", "first replica", "ratio", "paper"], rows)


def print_memory(memory):
    rows = [("idle node, MiB resident", memory["idle_mib"]),
            (f"most resident while {memory['keys']:,} keys came, MiB", memory["peak_mib"]),
            ("bytes per key in LMDB, 16 B and 16 B", memory["lmdb_bytes_per_key"]),
            ("bytes per key in the memory engine", memory["memory_engine_bytes_per_key"])]
    table(["memory", ""], [[what, number(value, 1)] for what, value in rows])
    for name, size in sorted(memory["files"].items()):
        print(f"  {name}: {size:,} bytes")
    print()


def print_repair(figures):
    table(["repair", "p99 ms quiet", "p99 ms", "ratio", "MiB/s sent"],
          [["2,000/s on three nodes while one is repaired", number(figures["quiet_p99_ms"]),
            number(figures["repair_p99_ms"]), number(figures["ratio"]),
            number(figures["mib_per_second"], 1)]])


def print_motion(results):
    table(["a ring in motion, 2,000/s", "seconds", "p50 ms", "p99 ms", "ratio"],
          [[r["what"], number(r["seconds"], 1), number(r["p50_ms"]), number(r["p99_ms"]),
            number(r["ratio"])] for r in results])


def print_long(results):
    table(["many keys of 100 B", "answered/s", "p99 ms", "p99.9 ms", "max ms", "longest stall ms"],
          [[f"{r['what']}, {r['keys']:,} keys", f"{r['requests'] / r['seconds']:,.0f}",
            number(r["p99_ms"]), number(r["p999_ms"]), number(r["max_ms"]),
            number(r["longest_stall_ms"])] for r in results])


PRINTERS = {"throughput": print_throughput, "programs": print_throughput,
            "latency": print_latency, "stalls": print_stalls,
            "coordination": print_coordination, "memory": print_memory,
            "repair": print_repair, "motion": print_motion, "long": print_long}
