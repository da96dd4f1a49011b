/** The console's page for logs: live tail, search, a histogram, fields, context and agents. */
import { commandLine } from "../../../_internal/cli/command_name.ts";
import type { LogHandler } from "../../../servers/loki/mod.ts";
import type { Context } from "../../../web/mod.ts";
import { describeAlerts } from "../../console/alerts_view.ts";
import { LOKI } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { STYLE, TEMPLATE } from "./_assets.ts";
import { serveModule } from "../../console/assets.ts";

/** The running service, as the page sees it. */
export interface OpenLogs {
  readonly url: string;
  readonly handler: LogHandler;
}

/** The endpoints that the script uses. They have the same paths as on the service's own port. */
const READS = ["search", "tail", "histogram", "facets", "context", "agents"];

const MAX_QUERY_LENGTH = 2_000;
const MAX_SUGGESTIONS = 50;
const STAGES =
  "json logfmt pattern regexp unpack line_format label_format decolorize drop keep unwrap".split(
    " ",
  );

/** Suggests labels and their values inside a selector, and stages after a bar. */
async function complete(text: string, list: (path: string) => Promise<string[]>): Promise<object> {
  const offer = (
    kind: string,
    typed: string,
    names: string[],
    write: (name: string) => string = String,
  ): object => ({
    from: text.length - typed.length,
    suggestions: names.filter((name) => name.includes(typed.replace(/^"/, "")))
      .slice(0, MAX_SUGGESTIONS).map((name) => ({ name, kind, insert: write(name) })),
  });
  const stage = /\}[^]*\|\s+(\w*)$/.exec(text)?.[1];
  if (stage !== undefined) return offer("stage", stage, STAGES);
  const [, label, value] = /\{(?:[^{}]*,)?\s*(\w*)(?:\s*!?=\s*("[^"]*|))?$/.exec(text) ?? [];
  if (label === undefined) return offer("", "", []);
  if (value === undefined) return offer("label", label, await list("labels"));
  return offer("value", value, await list(`label/${label}/values`), JSON.stringify);
}

/** The page `/logs`. `opened` returns the service while it runs. */
export function logsPage(opened: () => OpenLogs | undefined): ConsolePage {
  return {
    ...LOKI.page,
    mount(console) {
      const styles = [console.asset("logs.css", STYLE)],
        scripts = [serveModule(console, "logs")];
      console.template(TEMPLATE);
      console.get("/", (c) => {
        const command = commandLine(`loki agent --url ${opened()?.url ?? "URL"} app.log`);
        return console.render(c, { command }, { styles, scripts });
      });
      const forward = (
        c: Context,
        target: string,
        init?: RequestInit,
      ): Response | Promise<Response> => {
        const open = opened();
        if (open === undefined) return c.json({ message: "The log store is not running." }, 503);
        // The console stops before the service, and would wait for a tail.
        const signal = AbortSignal.any([c.lazyReq.signal, console.context.signal]);
        return open.handler(new Request(`http://localhost${target}`, { ...init, signal }));
      };
      for (const name of READS) {
        console.get(
          `/v1/${name}`,
          (c) => forward(c, `${LOKI.page.path}/v1/${name}${c.url.search}`),
        );
      }
      for (const path of ["/api/v1/query", "/api/v1/query_range"]) {
        console.get(path, (c) => forward(c, `/loki${path}${c.url.search}`));
      }
      const showAlerts = async (c: Context): Promise<Response> => {
        const data = await describeAlerts(
          (path, init) => forward(c, path, init),
          c,
          `${console.path}/alerts`,
        );
        return data instanceof Response ? data : console.render(c, data);
      };
      console.get("/alerts", showAlerts);
      console.post("/alerts", showAlerts);
      console.post("/complete", async (c) => {
        const list = async (path: string): Promise<string[]> =>
          (await (await forward(c, `/loki/api/v1/${path}`)).json()).data ?? [];
        return c.json(await complete((await c.lazyReq.text()).slice(0, MAX_QUERY_LENGTH), list));
      });
    },
  };
}
