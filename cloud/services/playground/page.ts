/** The console's page to try JSON and Monkey on. */
import { programName } from "../../../_internal/cli/command_name.ts";
import type { Context } from "../../../web/mod.ts";
import { PLAYGROUND } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { serveModule } from "../../console/assets.ts";

const JSON_SAMPLE = `{
  "name": "Go",
  "year": 2009,
  "features": ["fast", "simple"],
  "nested": { "pi": 3.14159, "none": null, "yes": true }
}`;

const MONKEY_SAMPLE = `let map = fn(items, f) {
  let step = fn(rest_of, out) {
    if (len(rest_of) == 0) { out }
    else { step(rest(rest_of), push(out, f(first(rest_of)))) }
  };
  step(items, [])
};
let fib = fn(n) { if (n < 2) { n } else { fib(n - 1) + fib(n - 2) } };
puts("Fibonacci numbers:");
puts(map([0, 1, 2, 3, 5, 8, 13, 15], fib));
fib(18)`;

const TEMPLATE = `
<div class="page-head">
<h1>Playground</h1>
<p class="muted small"><span class="code">{{.program}} json</span> and <span class="code">{{.program}} monkey</span> do the same in a terminal</p>
</div>
<noscript><p class="banner">The playground needs JavaScript.</p></noscript>
<section class="panel" aria-labelledby="json-title">
<div class="panel-head"><h2 id="json-title">JSON</h2><p class="small" id="json-status" role="status"></p></div>
<div class="grid two">
<div class="editor"><pre aria-hidden="true" id="json-marks"></pre><textarea class="code" id="json-text" aria-labelledby="json-title" spellcheck="false" autocomplete="off" autocapitalize="off">{{.json}}</textarea></div>
<div class="output" id="json-tree" tabindex="0" aria-label="Tree"></div>
</div>
</section>
<section class="panel" aria-labelledby="monkey-title">
<div class="panel-head"><h2 id="monkey-title">Monkey</h2>
<p class="muted small">Ctrl+Enter runs it <button class="button primary" id="monkey-run" type="button">Run</button></p></div>
<div class="grid two">
<div class="editor tall"><pre aria-hidden="true" id="monkey-marks"></pre><textarea class="code" id="monkey-text" aria-labelledby="monkey-title" spellcheck="false" autocomplete="off" autocapitalize="off">{{.monkey}}</textarea></div>
<div class="stack">
<div class="tabs" role="tablist" aria-label="Views">
<button role="tab" id="tab-output" aria-controls="view-output" aria-selected="true" type="button">Output</button>
<button role="tab" id="tab-ast" aria-controls="view-ast" aria-selected="false" tabindex="-1" type="button">AST</button>
<button role="tab" id="tab-bytecode" aria-controls="view-bytecode" aria-selected="false" tabindex="-1" type="button">Bytecode</button>
</div>
<div class="output tall" id="view-output" role="tabpanel" aria-labelledby="tab-output" tabindex="0"></div>
<div class="output tall" id="view-ast" role="tabpanel" aria-labelledby="tab-ast" tabindex="0" hidden></div>
<div class="output tall" id="view-bytecode" role="tabpanel" aria-labelledby="tab-bytecode" tabindex="0" hidden></div>
</div>
</div>
<p class="small" id="monkey-status" role="status"></p>
<div class="table-wrap" id="engines" hidden>
<table>
<thead><tr><th scope="col">Engine</th><th scope="col">Result</th><th scope="col" class="num wide">Steps</th><th scope="col" class="num">Time</th></tr></thead>
<tbody id="engine-rows"></tbody>
</table>
</div>
</section>
`;

const STYLE = `
.editor { position: relative; height: 320px; }
.editor pre, .editor textarea {
  position: absolute; inset: 0; margin: 0; padding: 12px; width: 100%; height: 100%; overflow: auto;
  font: 13px/1.55 var(--mono); white-space: pre-wrap; overflow-wrap: anywhere; tab-size: 2;
  border: 1px solid var(--line-strong); border-radius: 8px; scrollbar-gutter: stable;
}
.editor pre { color: transparent; border-color: transparent; pointer-events: none; }
.editor textarea { color: var(--text); background: transparent; resize: none; }
.editor mark { color: transparent; background: var(--bad-soft); text-decoration: underline wavy var(--bad); text-underline-offset: 3px; border-radius: 3px; }
.output {
  height: 320px; overflow: auto; padding: 12px; border-radius: 8px; background: var(--raised);
  font: 13px/1.55 var(--mono); white-space: pre-wrap; overflow-wrap: anywhere;
}
.editor.tall { height: 372px; }
.output.tall { height: 328px; }
.output .fold { cursor: pointer; }
.output .fold::before { content: "▾"; position: absolute; margin-left: -1.1em; color: var(--muted); }
.output .fold.closed::before { content: "▸"; }
.output .fold.closed::after { content: " …"; color: var(--muted); }
.output .line { padding-left: 1.1em; }
.t-key, .t-kind { color: var(--series-1); } .t-type { color: var(--muted); }
.t-string { color: var(--ok); } .t-number, .t-boolean, .t-null { color: var(--series-2); }
.bad-text { color: var(--bad); } .ok-text { color: var(--ok); }
#monkey-status { margin: 12px 0; white-space: pre-wrap; }
#engines td { vertical-align: top; }
#engines pre { margin: 0; font: 13px/1.5 var(--mono); white-space: pre-wrap; overflow-wrap: anywhere; max-height: 8em; overflow: auto; }
`;

/** The page `/playground`; `ask` gives the report on a JSON text or a Monkey program. */
export function playgroundPage(
  ask: (kind: "json" | "monkey", text: string) => Promise<unknown>,
): ConsolePage {
  return {
    ...PLAYGROUND.page,
    mount(console) {
      console.template(TEMPLATE);
      const script = serveModule(console, "playground");
      const style = console.asset("playground.css", STYLE);
      console.get(
        "/",
        (c) =>
          console.render(c, { json: JSON_SAMPLE, monkey: MONKEY_SAMPLE, program: programName() }, {
            scripts: [script],
            styles: [style],
          }),
      );
      const answer = async (c: Context, kind: "json" | "monkey"): Promise<Response> => {
        try {
          return c.json(await ask(kind, await c.lazyReq.text()));
        } catch (error) {
          if (!(error instanceof Error) || error.name !== "PlaygroundError") throw error;
          return c.text(`${error.message}\n`, 503);
        }
      };
      console.post("/json", (c) => answer(c, "json"));
      console.post("/monkey", (c) => answer(c, "monkey"));
    },
  };
}
