/** The editors of the playground, for JSON and for Monkey. */
import { byId, type Child, element } from "./dom.ts";

type Span = [start: number, end: number];
type Segment = [kind: string, text: string];

type JsonReport =
  | { ok: true; type: string; parseMs: number; lines: Segment[][]; omitted: boolean }
  | { ok: false; message: string; line: number; column: number; offset: number };

interface MonkeyReport {
  ast: [level: number, kind: string, detail: string][];
  bytecode: string;
  output: string[];
  problems: { start: number; end: number; text: string }[];
  engines: { engine: string; ok: boolean; result: string; steps: number; runMs: number }[];
  agree?: boolean;
}

function make(name: keyof HTMLElementTagNameMap, className = "", text = ""): HTMLElement {
  return element(name, className ? { className } : {}, text);
}

const plain = (ms: number) =>
  ms < 0.995
    ? Math.round(ms * 1000) + " µs"
    : ms < 100
    ? ms.toFixed(1) + " ms"
    : Math.round(ms) + " ms";

/* An editor: a text area over a copy of its text in which ranges are marked. */
class Editor {
  readonly area: HTMLTextAreaElement;
  readonly marks: HTMLElement;

  constructor(name: string, onChange: () => void) {
    this.area = byId(name + "-text");
    this.marks = byId(name + "-marks");
    this.area.addEventListener("input", () => {
      this.mark([]);
      onChange();
    });
    this.area.addEventListener("scroll", () => this.follow());
    this.mark([]);
  }
  get text() {
    return this.area.value;
  }

  follow() {
    this.marks.scrollTop = this.area.scrollTop;
    this.marks.scrollLeft = this.area.scrollLeft;
  }

  mark(ranges: Span[]): void {
    const text = this.text;
    const parts: Child[] = [];
    let at = 0;
    for (const [start, end] of ranges) {
      if (start < at) continue;
      parts.push(text.slice(at, start));
      // A mark at a line's or the text's end has nothing to stand under: a space is put there.
      const piece = text.slice(start, end);
      parts.push(make("mark", "", piece.trim() === "" ? " " : piece));
      at = piece === "\n" ? start : Math.max(start, end);
    }
    parts.push(text.slice(at) + "\n");
    this.marks.replaceChildren(...parts);
    this.follow();
  }
}

/* Questions to the stack: the newest answer wins. */
function asker<Report>(path: string) {
  let sequence = 0;
  let controller: AbortController | undefined;
  return async (text: string): Promise<Report | { problem: string } | null> => {
    const mine = ++sequence;
    if (controller) controller.abort();
    controller = new AbortController();
    try {
      const response = await fetch("/playground/" + path, {
        method: "POST",
        body: text,
        headers: { "content-type": "text/plain" },
        signal: controller.signal,
      });
      const answer = response.ok
        ? await response.json()
        : { problem: (await response.text()).trim() };
      return mine === sequence ? answer : null;
    } catch {
      return mine === sequence ? { problem: "The stack does not answer." } : null;
    }
  };
}

function say(node: HTMLElement, text: string, tone?: string): void {
  node.textContent = text;
  node.className = "small " + (tone || "muted");
}

/* JSON */
const askJson = asker<JsonReport>("json");
let jsonTimer = 0;
const json = new Editor("json", () => {
  clearTimeout(jsonTimer);
  jsonTimer = setTimeout(showJson, 150);
});

function indentOf(line: Segment[]): number {
  const [kind, text] = line[0] || ["", ""];
  return kind === "" ? text.length - text.trimStart().length : 0;
}

function showTree(lines: Segment[][], omitted: boolean): void {
  const rows = lines.map((segments) => {
    const row = make("div", "line");
    for (const [kind, text] of segments) row.append(kind ? make("span", "t-" + kind, text) : text);
    return row;
  });
  const levels = lines.map(indentOf);
  lines.forEach((segments, index) => {
    const text = segments.length ? segments[segments.length - 1]![1] : "";
    if (text !== "{" && text !== "[") return;
    const row = rows[index]!;
    row.classList.add("fold");
    row.tabIndex = 0;
    row.setAttribute("role", "button");
    row.setAttribute("aria-expanded", "true");

    const toggle = () => {
      const closed = row.classList.toggle("closed");
      row.setAttribute("aria-expanded", String(!closed));
      for (let i = index + 1; i < rows.length && levels[i]! > levels[index]!; i++) {
        rows[i]!.hidden = closed;
        if (!closed && rows[i]!.classList.contains("closed")) {
          const level = levels[i];
          while (i + 1 < rows.length && levels[i + 1]! > level!) i++;
        }
      }
    };
    row.addEventListener("click", toggle);
    row.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      toggle();
    });
  });
  if (omitted) rows.push(make("div", "line t-type", "… more lines are not shown"));
  byId("json-tree").replaceChildren(...rows);
}

async function showJson(): Promise<void> {
  if (json.text.trim() === "") {
    say(byId("json-status"), "");
    byId("json-tree").replaceChildren();
    return;
  }
  const report = await askJson(json.text);
  if (!report) return;
  if ("problem" in report) return say(byId("json-status"), report.problem, "bad-text");
  if (report.ok) {
    say(
      byId("json-status"),
      "Parsed successfully! Type: " + report.type + ", " + plain(report.parseMs),
      "ok-text",
    );
    showTree(report.lines, report.omitted);
    return;
  }
  say(
    byId("json-status"),
    report.message + " (line " + report.line + ", column " + report.column + ")",
    "bad-text",
  );
  json.mark([[report.offset, report.offset + 1]]);
}

/* Monkey */
const askMonkey = asker<MonkeyReport>("monkey");
const monkey = new Editor("monkey", () => {});
const tabs = ["output", "ast", "bytecode"];

function choose(name: string): void {
  for (const tab of tabs) {
    const isOn = tab === name;
    byId("tab-" + tab).setAttribute("aria-selected", String(isOn));
    byId("tab-" + tab).tabIndex = isOn ? 0 : -1;
    byId("view-" + tab).hidden = !isOn;
  }
}

tabs.forEach((tab, index) => {
  byId("tab-" + tab).addEventListener("click", () => choose(tab));
  byId("tab-" + tab).addEventListener("keydown", (event) => {
    const step = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? tabs.length - 1 : 0;
    if (!step) return;
    const next = tabs[(index + step) % tabs.length]!;
    choose(next);
    byId("tab-" + next).focus();
  });
});

async function runMonkey(): Promise<void> {
  byId<HTMLButtonElement>("monkey-run").disabled = true;
  say(byId("monkey-status"), "Running …");
  const report = await askMonkey(monkey.text);
  byId<HTMLButtonElement>("monkey-run").disabled = false;
  if (!report) return;
  byId("engines").hidden = true;
  if ("problem" in report) return say(byId("monkey-status"), report.problem, "bad-text");
  byId("view-ast").replaceChildren(...report.ast.map(([level, kind, detail]) => {
    const row = make("div", "", "  ".repeat(Math.min(level, 60)));
    row.append(make("span", "t-kind", kind), detail ? " " + detail : "");
    return row;
  }));
  byId("view-bytecode").textContent = report.bytecode;
  byId("view-output").textContent = report.output.join("\n");
  monkey.mark(report.problems.map(({ start, end }) => [start, Math.max(end, start + 1)]));
  if (report.problems.length) {
    byId("view-output").textContent = report.problems.map(({ text }) => text).join("\n\n");
    choose("output");
    return say(
      byId("monkey-status"),
      report.problems.length === 1 ? "1 problem" : report.problems.length + " problems",
      "bad-text",
    );
  }
  byId("engine-rows").replaceChildren(...report.engines.map((run) => {
    const row = make("tr");
    const cell = make("td");
    cell.append(make("pre", run.ok ? "" : "bad-text", run.result));
    row.append(
      make("td", "code", run.engine),
      cell,
      make("td", "num muted wide", run.steps.toLocaleString("en-US")),
      make("td", "num", plain(run.runMs)),
    );
    return row;
  }));
  byId("engines").hidden = false;
  if (report.agree === undefined) {
    say(byId("monkey-status"), "An engine ran out of time: nothing to compare.");
  } else if (report.agree) {
    say(byId("monkey-status"), "All engines agree on result, output and steps.", "ok-text");
  } else say(byId("monkey-status"), "The engines do not agree.", "bad-text");
}

byId("monkey-run").addEventListener("click", runMonkey);
monkey.area.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
    event.preventDefault();
    runMonkey();
  }
});
showJson();
runMonkey();
