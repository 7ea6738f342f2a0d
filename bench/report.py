"""What the bench says: a table as it goes, and files at the end. Files are made from the records of figures.json, so
that a scene that is measured again takes the place of its earlier record and the others stay."""
import datetime
import json
import os
import platform
import subprocess

import chart
from descriptions import BENCHMARKS, SUMMARY
from figures import shown

HERE = os.path.dirname(os.path.abspath(__file__))
BEGIN, END = "<!-- figures: written by make bench -->", "<!-- end of figures -->"


def target(figure):
    if not figure["target"]:
        return ""
    comparison, bound = figure["target"].split()
    return f"{comparison} {shown(float(bound))}"


def spread(figure):
    return "single" if figure["rounds"] == 1 else f"{shown(figure['low'])} … {shown(figure['high'])} of {figure['rounds']}"


def row(figure):
    """The cells of one figure: what, target, measured, spread, met, the two sides."""
    value = shown(figure["value"]) + ("" if figure["unit"] in ("ratio", "count") else " " + figure["unit"])
    met = {None: "", True: "met", False: "not met"}[figure["met"]]
    return [figure["what"], target(figure), value, spread(figure), met,
            ", ".join(f"{name} {shown(side)}" for name, side in figure["sides"].items())]


def print_scene(scene):
    print(f"\n{scene['scene']}  {scene['title']}  ({scene['seconds']:.0f} s)")
    for figure in scene["figures"]:
        what, wanted, got, between, met, sides = row(figure)
        print(f"  {what:<58} {wanted:>8} {got:>10}  {between:<22} {met:<8} {sides}")
    for check in scene["checks"]:
        if not check["holds"]:
            print(f"  FAILED: {check['what']}: {check['detail']}")
    for note in scene["notes"]:
        print(f"  {note}")
    print(f"  {sum(check['holds'] for check in scene['checks'])} of {len(scene['checks'])} checks passed", flush=True)


def commit():
    """The commit of the source tree that the bench is run from, or "none"."""
    said = subprocess.run(["git", "-C", HERE, "rev-parse", "--short=12", "HEAD"], stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True, check=False).stdout.strip()
    return said or "none"


def load_average():
    """Processes that want a core, over the last minute: above 0 at the beginning, somebody else is at work too."""
    return round(os.getloadavg()[0], 1)


def circumstances(scale):
    """When and of what a scene was measured."""
    now = datetime.datetime.now(datetime.timezone.utc)
    return {"date": now.strftime("%Y-%m-%d %H:%M UTC"), "commit": commit(), "scale": scale, "load_before": load_average()}


def machine():
    """The shape of the machine, without its name."""
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    return {"cores": os.cpu_count(), "memory_gib": round(memory), "system": platform.system(), "processor": platform.machine()}


def merged(old, new):
    """The scenes of `old` with those of `new` in their places, in the order of their numbers."""
    scenes = {scene["scene"]: scene for scene in old + new}
    return sorted(scenes.values(), key=lambda scene: int(scene["scene"][1:]))


def section(scene):
    """One benchmark: its name, method, figures and origin."""
    name, method = BENCHMARKS[scene["scene"]]
    lines = ["", f"### {name}", "", method, "",
             "| Measure | Target | Result | Range and rounds | Status | Medians |", "| --- | --- | --- | --- | --- | --- |"]
    for figure in scene["figures"]:
        lines.append("| " + " | ".join(cell.replace("|", "/") for cell in row(figure)) + " |")
    passed = sum(check["holds"] for check in scene["checks"])
    return lines + ["", f"`make bench SCALE={scene['scale']} SCENES={scene['scene']}` at commit `{scene['commit']}`: "
                        f"{passed} of {len(scene['checks'])} correctness checks passed."]


def setting(record):
    """The software and the machine, as a sentence."""
    shape, settings = record["machine"], record["settings"]
    return (f"ql3 {record['ql3']} on PostgreSQL {record['server']}, {shape['cores']} cores and {shape['memory_gib']} GiB, "
            f"fsync {settings['fsync']}, shared_buffers {settings['shared_buffers']}, autovacuum {settings['autovacuum']}.")


def markdown(record):
    """All figures, with a section for each benchmark."""
    lines = ["# Results", "", setting(record), "`figures.json`, beside the chart, also has each run's date, load average and time series.",
             "", "## Figures"]
    for scene in record["scenes"]:
        lines += section(scene)
    return "\n".join(lines) + "\n"


def summary(record):
    """The figures for the manual, without targets."""
    lines = [setting(record)]
    for scene in record["scenes"]:
        chosen = [row(figure) for figure in scene["figures"] if figure["what"].startswith(SUMMARY.get(scene["scene"], ()))]
        if chosen:
            name, method = BENCHMARKS[scene["scene"]]
            lines += ["", f"**{name}.** {method}", "", "| Measure | Result | Range and rounds |", "| --- | --- | --- |"]
            lines += [f"| {what} | {value} | {between} |" for what, _, value, between, _, _ in chosen]
    return "\n".join(lines) + "\n"


def put_into(path, text):
    """Replaces what stands between the two marks of a document."""
    with open(path, encoding="utf-8") as file:
        whole = file.read()
    before, rest = whole.split(BEGIN)
    after = rest.split(END)[1]
    with open(path, "w", encoding="utf-8") as file:
        file.write(f"{before}{BEGIN}\n\n{text}\n{END}{after}")


def write(scenes, about, out, document=None):
    """figures.json, table.md and chart.svg in the directory `out`, and a summary between the marks of `document`.
    Returns what was written."""
    os.makedirs(out, exist_ok=True)
    path = os.path.join(out, "figures.json")
    old = []
    if os.path.exists(path):
        with open(path, encoding="utf-8") as file:
            old = json.load(file)["scenes"]
    record = {"machine": machine(), **about, "scenes": merged(old, scenes)}
    with open(path, "w", encoding="utf-8") as file:
        json.dump(record, file, indent=1, ensure_ascii=False)
        file.write("\n")
    written = [path, os.path.join(out, "table.md")]
    with open(written[-1], "w", encoding="utf-8") as file:
        file.write(markdown(record))
    if document:
        put_into(document, summary(record))
        written.append(document)
    drawn = os.path.join(out, "chart.svg")
    if chart.draw(record["scenes"], drawn):
        written.append(drawn)
    return written
