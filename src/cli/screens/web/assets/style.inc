{"style", R"asset(
:root {
  color-scheme: light dark;
  --page: #f5f6f8; --card: #fff; --line: #dcdfe5; --text: #1a1f29; --muted: #59626f;
  --accent: #2456c8; --good: #17703c; --warn: #8f5400; --bad: #b9261c; --held: #6b3fc0;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #11141a; --card: #1a1f28; --line: #313846; --text: #e7eaf0; --muted: #9da7b6;
    --accent: #86adff; --good: #5fd08c; --warn: #f0b44c; --bad: #ff8b80; --held: #bda0ff;
  }
}
[data-state="alive"], [data-state="ok"], [data-state="succeeded"] { --tone: var(--good); }
[data-state="unknown"], [data-state="warn"], [data-state="delayed"], [data-state="cannot_tell"] { --tone: var(--warn); }
[data-state="dead"], [data-state="fail"], [data-state="crash loop"], [data-state="conflict"], [data-state="failed"] { --tone: var(--bad); }
[data-state="fails"], [data-state="cancelled"], [data-state="left"], [data-state="paused"] { --tone: var(--bad); }
[data-state="parked"] { --tone: var(--held); }
[data-state="unchecked"] { --tone: var(--text); }

/* Text */
* { box-sizing: border-box; }
body { margin: 0; background: var(--page); color: var(--text); font: 15px/1.5 Inter, system-ui, sans-serif; }
main, footer { overflow-wrap: anywhere; }
h1 { margin: 1rem 0 .25rem; color: var(--tone, inherit); font-size: 1.7rem; line-height: 1.25; }
h2 { margin: 1.8rem 0 .6rem; font-size: 1.05rem; }
h3, p, dd { margin: 0; font-size: inherit; }
b { font-weight: 600; }
a { color: var(--accent); }
small, footer, dt, th, .muted, .lead, .item p:not(.fate) { color: var(--muted); }
pre, code, small, footer, th { font-size: .82rem; }
pre { margin: .3rem 0 .8rem; padding: .6rem .8rem; border-radius: 6px; background: #8882; white-space: pre-wrap; }
.consequence { margin: .6rem 0 1rem; padding-left: .8rem; border-left: 4px solid var(--warn); font-weight: 600; }
.lead { margin-bottom: 1.2rem; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
.skip:not(:focus) { position: absolute; top: -5rem; }

/* Frame */
header { border-bottom: 1px solid var(--line); background: var(--card); }
header nav, main, footer { max-width: 66rem; margin: auto; padding: .7rem 1rem; }
header nav { display: flex; flex-wrap: wrap; align-items: center; gap: .6rem 1.4rem; }
.screens { display: flex; gap: 1.4rem; white-space: nowrap; }
.read-only { padding: .35rem 1rem; border-top: 1px solid var(--line); background: #8882; font-size: .88rem; text-align: center; }
header a { color: var(--muted); text-decoration: none; }
header a[aria-current] { color: var(--text); box-shadow: 0 2px var(--accent); }
header form { width: 19rem; margin-left: auto; }
.database {
  max-width: 12rem; margin-left: -.7rem; padding: .1rem .6rem; border-radius: 6px; background: #8882;
  overflow: hidden; text-overflow: ellipsis; white-space: nowrap;
}
.brand { font-size: 1.25rem; font-weight: 800; }

/* Blocks */
.card, .banner { margin: .6rem 0; padding: .8rem 1rem; border: 1px solid var(--line); border-radius: 8px; }
.card { background: var(--card); }
.banner { border-color: var(--bad); background: #e5484d1a; }
.banner pre { margin-bottom: 0; }
.bar { display: flex; flex-wrap: wrap; align-items: center; gap: .6rem; }
.actions { margin-top: 1rem; }
.choice { flex-wrap: nowrap; }
.choice button { flex: none; }
.end { margin-left: auto; }
.item { display: grid; grid-template-columns: fit-content(20rem) 1fr auto; align-items: baseline; gap: .2rem 1rem; }
.card > .item + .item, .card > b + .item { margin-top: .5rem; padding-top: .5rem; border-top: 1px solid var(--line); }
.problem { grid-template-columns: 6.5rem 1fr auto; border-left: 4px solid var(--tone); color: inherit; text-decoration: none; }
.item.finding { grid-template-columns: 3.4rem 1fr; }
.problem div small { display: block; }
.finding b { margin-right: .3rem; }
.problem:has(+ .remedy) { margin-bottom: 0; border-radius: 8px 8px 0 0; }
.remedy { margin-top: 0; border-top: 0; border-left: 4px solid var(--tone); border-radius: 0 0 8px 8px; }
.remedy p::first-letter { text-transform: uppercase; }
.remedy pre { margin-bottom: 0; }
.fate { color: var(--tone, var(--text)); font-weight: 600; }
.fate::first-letter { text-transform: uppercase; }
.waiting { margin-top: .5rem; }
.problem:hover { border-color: var(--tone); }
.badge {
  justify-self: start; padding: .1rem .6rem; border: 1px solid; border-radius: 1rem; color: var(--tone, var(--muted));
  font-size: .78rem; font-weight: 600; vertical-align: middle; white-space: nowrap;
}
.counts { display: grid; grid-template-columns: repeat(auto-fit, minmax(6rem, 1fr)); gap: .5rem; margin-top: .4rem; }
.counts a { color: var(--tone, var(--muted)); text-decoration: none; }
.counts a:hover { text-decoration: underline; }
.counts b { display: block; font-size: 1.5rem; line-height: 1.2; }
dl { display: grid; grid-template-columns: 6rem 1fr; align-items: baseline; gap: .4rem 1rem; }
section dl { margin: .5rem 0 0; }
table.card { width: 100%; padding: 0; border-spacing: 0; }
th, td { min-width: 7.5rem; padding: .55rem 1rem; text-align: left; vertical-align: top; }
td { border-top: 1px solid var(--line); }
td:nth-child(even), th:nth-child(even) { min-width: 0; white-space: nowrap; }
@media (min-width: 721px) { td:first-child small { display: block; } }
@media (min-width: 1000px) { td:nth-child(3) { min-width: 16rem; } }
.timeline { margin: 0 0 0 .4rem; padding: 0; border-left: 2px solid var(--line); list-style: none; }
.timeline li { position: relative; margin-bottom: .9rem; padding-left: 1.2rem; }
.timeline li::before {
  content: ""; position: absolute; top: 6px; left: -6px; width: 10px; height: 10px; border-radius: 50%;
  background: var(--tone, var(--muted));
}

/* Forms */
label { display: block; }
form.card > label + label { margin-top: .6rem; }
input:not([type="checkbox"]), select { width: 100%; }
input:not([type="checkbox"]), select, button {
  height: 2.3rem; padding: 0 .8rem; border: 1px solid var(--line); border-radius: 6px;
  background: var(--card); color: inherit; font: inherit;
}
input[type="checkbox"] { width: 1.1rem; height: 1.1rem; margin: 0 .4rem 0 0; vertical-align: -3px; }
button:hover { border-color: var(--accent); cursor: pointer; }
button.primary { border-color: var(--accent); background: var(--accent); color: var(--card); font-weight: 600; }
.filters { display: grid; grid-template-columns: 1fr 1fr 1fr 2fr auto; align-items: end; gap: .6rem; margin: 1rem 0; }

@media (max-width: 720px) {
  h1 { font-size: 1.4rem; }
  header nav { column-gap: 1rem; }
  header form { width: 100%; }
  .database { max-width: calc(100vw - 6rem); margin-left: -.4rem; }
  .screens { justify-content: space-between; gap: .6rem; width: 100%; }
  .item { grid-template-columns: 1fr; }
  .choice { flex-wrap: wrap; }
  .filters { grid-template-columns: 1fr 1fr; }
  thead { display: none; }
  tr { display: grid; grid-template-columns: 1fr auto auto; gap: .2rem .6rem; padding: .7rem 1rem; }
  tr + tr { border-top: 1px solid var(--line); }
  td { min-width: 0; padding: 0; border: 0; }
  td:nth-child(3), td:last-child { grid-column: 1 / -1; order: 1; }
  td:nth-child(2) { grid-area: 1 / 3; }
  td:nth-child(even) { text-align: right; }
  .timeline small { display: block; }
  section .bar small { order: 1; width: 100%; }
}
)asset"},
