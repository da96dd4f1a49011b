/** The console's page for gRPC and the registry: what runs where, and a form that calls any method. */
import { systemClock } from "../../../_internal/time.ts";
import { parse } from "../../../parser/json/mod.ts";
import {
  GrpcChannel,
  grpcClient,
  GrpcError,
  type GrpcServer,
  Metadata,
  reflectServer,
  statusName,
} from "../../../rpc/grpc/mod.ts";
import {
  type FieldType,
  type MessageType,
  type MethodType,
  printDefinition,
  type ServiceType,
} from "../../../rpc/protobuf/mod.ts";
import type { RpcRegistry } from "../../../rpc/mod.ts";
import type { Context } from "../../../web/mod.ts";
import type { ConsolePage, ServiceContext } from "../../stack/service.ts";
import { GRPC } from "./definition.ts";

const TEMPLATE = `
<div class="page-head">
<h1>gRPC</h1>
{{if .command}}<p class="copy"><code>{{.command}}</code><button class="button plain" type="button" data-copy="{{.command}}" hidden><span class="label">Copy</span><span class="sr"> {{.command}}</span></button></p>{{end}}
</div>
{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
<div class="rpc-split">
<section class="panel" aria-labelledby="methods-title">
<div class="panel-head"><h2 id="methods-title">Methods</h2>{{if .server}}<a class="small" href="/rpc">This stack's</a>{{end}}</div>
{{- range .services}}
<h3 class="code rpc-service">{{.name}}</h3>
<ul class="rpc-list">
{{- range .methods}}
<li><a href="{{.href}}" {{if .isCurrent}}aria-current="true"{{end}}>{{.name}}{{if .streams}} <span class="muted small">{{.streams}}</span>{{end}}</a></li>
{{- end}}
</ul>
{{- else}}
<p class="muted small">There are none.</p>
{{- end}}
</section>
<div class="stack">
{{- if .method}}
<section class="panel" aria-labelledby="call-title">
<div class="panel-head"><h2 class="code" id="call-title">{{.method.path}}</h2></div>
<form class="form" method="post" action="/rpc">
<input type="hidden" name="server" value="{{.server}}"><input type="hidden" name="method" value="{{.method.path}}">
<label>{{if .method.isStream}}Requests, as a JSON array{{else}}Request, as JSON{{end}}<textarea class="field code" id="request" name="request" rows="{{.method.rows}}" spellcheck="false">
{{.method.request}}</textarea></label>
<p class="row"><button class="button primary" type="submit">Call</button><span class="muted small" id="outcome" role="status">{{.method.outcome}}</span></p>
</form>
{{- if .method.response}}<pre class="value rpc-gap" id="response" tabindex="0" aria-label="Response">{{.method.response}}</pre>{{end}}
<details class="rpc-gap"><summary>Definition</summary><pre class="value">{{.method.definition}}</pre></details>
</section>
{{- end}}
<section class="panel" aria-labelledby="registry-title">
<div class="panel-head"><h2 id="registry-title">Registry</h2><span class="muted small">{{.count}}</span></div>
<div class="table-wrap"><table>
<thead><tr><th scope="col">Service</th><th scope="col">Instance</th><th scope="col" class="wide">What</th><th scope="col" class="num">Health</th></tr></thead>
<tbody id="instances">
{{- range .instances}}
<tr><td>{{.name}}</td><td class="code rpc-url">{{if .href}}<a href="{{.href}}">{{.url}}</a>{{else}}{{.url}}{{end}}</td><td class="muted wide">{{.about}}</td><td class="num"><span class="badge" data-tone="{{if .isServing}}ok">serving{{else}}bad">failing{{end}}</span></td></tr>
{{- end}}
</tbody></table></div>
</section>
</div>
</div>
`;

const STYLE = `
.rpc-split { display: grid; gap: 16px; grid-template-columns: 290px minmax(0, 1fr); align-items: start; }
.rpc-service { font-size: 12.5px; font-weight: 550; color: var(--muted); margin: 14px 0 4px; overflow-wrap: anywhere; }
.rpc-list { display: grid; gap: 2px; margin: 0 -10px; }
.rpc-list a { display: block; padding: 5px 10px; border-radius: 8px; color: var(--text); text-decoration: none; overflow-wrap: anywhere; }
.rpc-list a:hover { background: var(--raised); }
.rpc-list a[aria-current] { background: var(--accent-soft); color: var(--accent); font-weight: 600; }
.rpc-list a[aria-current] .muted { color: inherit; font-weight: 400; }
.rpc-gap { margin-top: 14px; }
.rpc-url { overflow-wrap: anywhere; }
@media (max-width: 1000px) {
  .rpc-split { grid-template-columns: minmax(0, 1fr); }
}
`;

/** The gRPC server of the stack, and its registry. */
export interface OpenRpc {
  readonly server: GrpcServer;
  readonly registry: RpcRegistry;
  /** Where this machine reaches it. */
  readonly address: string;
  /** A command line that talks to it. */
  readonly command: string;
}

const TIMEOUT_MS = 5_000;
const MAX_RESPONSES = 100;
const MAX_INSTANCES = 500;
/** Messages in messages that a request to begin with shows. */
const MAX_DEPTH = 3;

function linkTo(server: string, method = ""): string {
  const given = Object.entries({ server, method }).filter(([, value]) => value !== "");
  return `/rpc?${new URLSearchParams(given)}`;
}

function sampleOf(field: FieldType, depth: number): unknown {
  if (field.map !== undefined) return {};
  if (field.repeated) return [];
  if (field.message !== undefined) return sample(field.message, depth + 1);
  if (field.enum !== undefined) return Object.keys(field.enum.values)[0];
  if (field.type === "bool") return false;
  // 64-bit numbers are texts in Protobuf's JSON.
  return field.type === "string" || field.type === "bytes" ? "" : /64/.test(field.type) ? "0" : 0;
}

/** A request with all fields as they are by default; of a choice the first one. */
function sample(message: MessageType, depth = 0): object | null {
  // Well-known types have forms of their own.
  if (depth > MAX_DEPTH || message.fullName.startsWith("google.protobuf.")) return null;
  const left = new Set(message.oneofs.flatMap(({ fields }) => fields.slice(1)));
  const fields = message.fields.filter((field) => !left.has(field));
  return Object.fromEntries(fields.map((field) => [field.jsonName, sampleOf(field, depth)]));
}

function describeMethod(method: MethodType): Record<string, unknown> {
  const { input, output, clientStreaming: isStream } = method;
  // A well-known type such as `Empty` is shown in its own form.
  const first = sample(input) ?? (input.name === "Value" ? null : input.toJson({}));
  const request = JSON.stringify(isStream ? [first] : first, null, 2);
  const types = [...new Set([input, output])].map((type) => printDefinition(type));
  return {
    path: method.path,
    isStream,
    request,
    rows: Math.min(18, Math.max(3, request.split("\n").length)),
    definition: [printDefinition(method), ...types].join("\n\n"),
    outcome: "",
  };
}

function describeServices(
  services: readonly ServiceType[],
  server: string,
  current: string,
): Record<string, unknown>[] {
  // What servers have for their clients' tools comes last.
  const isPlumbing = ({ fullName }: ServiceType): boolean => fullName.startsWith("grpc.");
  const sorted = [...services].sort((a, b) => Number(isPlumbing(a)) - Number(isPlumbing(b)));
  return sorted.map(({ fullName, methods }) => ({
    name: fullName,
    methods: methods.map(({ name, path, clientStreaming, serverStreaming }) => ({
      name,
      href: linkTo(server, path),
      isCurrent: path === current,
      streams: clientStreaming && serverStreaming
        ? "streams both ways"
        : clientStreaming
        ? "takes a stream"
        : serverStreaming
        ? "gives a stream"
        : "",
    })),
  }));
}

/** What the registry knows, and the stack's services that it has left out as they cannot be used. */
function describeInstances(
  { registry }: OpenRpc,
  { health }: ServiceContext,
): Record<string, unknown>[] {
  const failing =
    health?.().services.filter(({ state, problem }) =>
      state !== "running" || problem !== undefined
    ) ?? [];
  const known = Object.entries(registry.services()).flatMap(([name, endpoints]) =>
    endpoints.map(({ url, version, zone, metadata }) => ({
      name,
      url,
      href: /^grpc:\/\//.test(url) ? linkTo(url) : "",
      about: [metadata?.label, version, zone].filter((part) => part).join(", "),
      isServing: true,
    }))
  );
  return [
    ...failing.map(({ name, state, problem }) => ({ name, url: "", about: problem ?? state })),
    ...known,
  ];
}

/** Calls a method with what was typed; responses and an outcome in words. */
async function call(
  method: MethodType,
  target: string,
  text: string,
  password: string | undefined,
): Promise<{ response: string; outcome: string }> {
  const metadata = new Metadata();
  if (password !== undefined) metadata.set("authorization", `Bearer ${password}`);
  const start = systemClock.monotonic();
  const responses: string[] = [];
  const show = (response: object): void => {
    responses.push(method.output.toJsonString(response, { indent: 2 }));
  };
  const outcomeOf = (what: string): string =>
    `${what}, ${Math.round(systemClock.monotonic() - start)} ms`;
  try {
    const given = parse(text, { numbers: "bigint" }) as Parameters<MessageType["fromJson"]>[0];
    const requests = (method.clientStreaming && Array.isArray(given) ? given : [given]).map((one) =>
      method.input.fromJson(one)
    );
    await using channel = new GrpcChannel(target);
    const run = grpcClient(method.service, channel)[method.name]!;
    const options = { metadata, timeoutMs: TIMEOUT_MS };
    const result = run(method.clientStreaming ? requests : requests[0] ?? {}, options);
    if (!method.serverStreaming) show(await result);
    else {
      for await (const response of result) {
        show(response);
        if (responses.length === MAX_RESPONSES) {
          return { response: responses.join("\n"), outcome: outcomeOf("The first 100 responses") };
        }
      }
    }
    return { response: responses.join("\n") || "(no response)", outcome: outcomeOf("OK") };
  } catch (error) {
    const { message } = error as Error;
    const what = error instanceof GrpcError
      ? `${statusName(error.code)}: ${error.details}`
      : message;
    return { response: responses.join("\n"), outcome: outcomeOf(what) };
  }
}

/** The page `/rpc` of the server that `open` gives, which is undefined while it does not run. */
export function rpcPage(open: () => OpenRpc | undefined): ConsolePage {
  return {
    ...GRPC.page,
    mount(console) {
      console.template(TEMPLATE);
      const options = { styles: [console.asset("rpc.css", STYLE)] };
      const password = console.context.access?.password;
      const show = async (
        c: Context,
        { server, path, request }: { server: string; path: string; request?: string },
      ): Promise<Response> => {
        const current = open();
        if (current === undefined) {
          return console.render(c, { problem: "The service does not run.", count: "" }, options);
        }
        const instances = describeInstances(current, console.context);
        const data: Record<string, unknown> = {
          server,
          command: current.command,
          count: instances.length > MAX_INSTANCES
            ? `${MAX_INSTANCES} of ${instances.length}`
            : `${instances.length}`,
          instances: instances.slice(0, MAX_INSTANCES),
        };
        try {
          // Other servers are asked only if the registry has them.
          const isOwn = server === "" || server === `grpc://${current.address}`;
          if (!isOwn && !instances.some(({ url }) => url === server)) {
            return console.render(
              c,
              { ...data, problem: "The registry has no such server." },
              options,
            );
          }
          const target = isOwn ? current.address : server.slice("grpc://".length);
          const services = isOwn ? current.server.services : (await reflectServer(target, {
            call: { timeoutMs: TIMEOUT_MS },
          })).services;
          data.services = describeServices(services, server, path);
          const method = services.flatMap(({ methods }) => methods).find((one) =>
            one.path === path
          );
          if (method !== undefined) {
            data.method = describeMethod(method);
            if (request !== undefined) {
              const answer = await call(method, target, request, isOwn ? password : undefined);
              Object.assign(data.method as object, { request, ...answer });
            }
          } else if (path !== "") data.problem = "There is no such method.";
        } catch (error) {
          if (!(error instanceof GrpcError)) throw error;
          data.problem = `The server tells nothing of its methods: ${error.message}`;
        }
        return console.render(c, data, options);
      };
      console.get(
        "/",
        (c) => show(c, { server: c.query("server", ""), path: c.query("method", "") }),
      );
      console.post("/", async (c) => {
        const form = await c.lazyReq.formData();
        const field = (name: string): string => String(form.get(name) ?? "");
        const request = field("request").replaceAll("\r\n", "\n");
        return await show(c, { server: field("server"), path: field("method"), request });
      });
    },
  };
}
