/** The console's box for requests, which are written as in Elasticsearch's manual: `GET /shop/_search`, then the body. */
import { isJson } from "../../../_internal/is_json.ts";
import { systemClock } from "../../../_internal/time.ts";
import { parse, stringify } from "../../../parser/json/mod.ts";
import { formatDuration } from "../../console/format.ts";
import { textOf } from "../../console/grid.ts";

export const REQUESTS_VIEW: string = `<div class="columns">
<aside class="sidebar" aria-label="Earlier requests"><div data-history></div></aside>
<div class="column"><form id="request-form" method="post" action="/search">
<div class="editor"><div class="source"><textarea id="requests" name="requests" spellcheck="false" autocomplete="off" autocapitalize="off" aria-label="Requests" data-example="{{.example}}">
{{.requests}}</textarea></div></div>
<div class="row toolbar"><button class="button primary">Send</button><span class="muted small">Ctrl+Enter sends the selection, or else all requests.</span></div></form>
<div class="results" id="results" role="region" aria-label="Responses" tabindex="0">
{{- if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{- range .responses}}<section class="stack response"><p class="row small"><span class="badge" data-tone="{{.tone}}">{{.status}}</span><span class="code">{{.line}}</span><span class="muted">{{.took}}</span></p>
{{- if .body}}<pre class="value" tabindex="0">{{.body}}</pre>{{end}}</section>{{end}}
</div></div></div>`;

const REQUEST_LINE = /^\s*(?<method>GET|POST|PUT|DELETE|HEAD)\s+\/?(?<target>.*?)\s*$/i;
const COMMENT = /^\s*(?:#|\/\/)/;
const TAKES_LINES = /(?:^|\/)_(?:bulk|msearch)\b/;
const MAX_REQUESTS = 50;
const MAX_BODY_CHARACTERS = 200_000;

interface Typed {
  readonly method: string;
  readonly target: string;
  readonly lines: string[];
}

export function exampleFor(index: string): string {
  if (index === "") return "GET /_cat/indices?v";
  return `GET /${index}/_search\n{\n  "query": { "match_all": {} },\n  "size": 3\n}`;
}

/** Returns nothing if the text does not begin with a request. */
function requestsIn(text: string): Typed[] {
  const requests: Typed[] = [];
  for (const line of text.split(/\r?\n/)) {
    if (COMMENT.test(line) || line.trim() === "") continue;
    const { method, target = "" } = REQUEST_LINE.exec(line)?.groups ?? {};
    if (method !== undefined) requests.push({ method: method.toUpperCase(), target, lines: [] });
    else if (requests.length === 0) break;
    else requests.at(-1)!.lines.push(line);
  }
  return requests;
}

function toRequest({ method, target, lines }: Typed, signal: AbortSignal): Request {
  const url = `http://localhost/${target}`;
  if (lines.length === 0) return new Request(url, { method, signal });

  const type = TAKES_LINES.test(target) ? "application/x-ndjson" : "application/json";
  const headers = { "content-type": type };
  const request = new Request(url, {
    method: "POST",
    headers,
    body: `${lines.join("\n")}\n`,
    signal,
  });
  // A `Request` refuses to be a GET with a body. Sent as a POST, `GET /shop/_doc/1` would write.
  return Object.defineProperty(request, "method", { value: method });
}

/** Sends the requests of a text one after another, and describes their responses. */
export async function runRequests(
  handle: (request: Request) => Promise<Response>,
  text: string,
  signal: AbortSignal,
): Promise<object> {
  const requests = requestsIn(text);
  if (requests.length === 0 || requests.length > MAX_REQUESTS) {
    const rule = `Write 1 to ${MAX_REQUESTS} requests, each with a line like "GET /_cat/indices".`;
    return { requests: text, problem: `Nothing was sent. ${rule}` };
  }

  const responses = [];
  for (const typed of requests) {
    const startMs = systemClock.monotonic();
    const response = await handle(toRequest(typed, signal));
    const body = await response.text();
    const isShort = body.length <= MAX_BODY_CHARACTERS;
    const shown = isShort && isJson(body)
      ? stringify(parse(body, { numbers: "source" }), { indent: 2 })
      : body;
    responses.push({
      line: `${typed.method} /${typed.target}`,
      status: response.status,
      tone: response.ok ? "ok" : "bad",
      took: formatDuration(systemClock.monotonic() - startMs),
      body: textOf(shown, MAX_BODY_CHARACTERS),
    });
  }
  return { requests: text, responses };
}
