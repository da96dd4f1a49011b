import { Session } from "node:inspector";
import process from "node:process";
import { RELAY_CHANNEL } from "../../_internal/trace/inspector_relay.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { checkOptions } from "../../_internal/options.ts";
import { sleep } from "../../_internal/time.ts";
import { Inspector } from "./_inspector.ts";
import { Recorder, type RecordingKind } from "./_recorder.ts";
import { flameGraph } from "./flame_graph.ts";
import { timelinePage } from "./timeline.ts";
import { writeProfile } from "./write_profile.ts";

/** Options of {@linkcode profileHandler}. */
export interface ProfileHandlerOptions {
  /** The longest recording that a request may ask for. Default: 300,000. */
  maxDurationMs?: number | undefined;
}

interface Route {
  kind: RecordingKind;
  seconds: number;
  summary: string;
}

const ROUTES: ReadonlyMap<string, Route> = new Map<string, Route>([
  ["profile", { kind: "cpu", seconds: 30, summary: "CPU time" }],
  ["heap", { kind: "heap", seconds: 10, summary: "memory allocated and still in use" }],
  ["allocs", { kind: "allocs", seconds: 10, summary: "all allocations" }],
  ["trace", { kind: "trace", seconds: 1, summary: "a timeline of stalls, collections and spans" }],
]);

const INDEX = `<!DOCTYPE html><meta charset="utf-8"><title>/debug/pprof/</title><ul>\n${
  [...ROUTES].map(([name, { kind, seconds, summary }]) =>
    `<li><a href="${name}?seconds=${seconds}">${name}</a>: ${summary}` +
    (kind === "trace" ? "" : ` (<a href="${name}?seconds=${seconds}&amp;format=svg">graph</a>)`)
  ).join("\n")
}\n</ul>\n`;

/** The pages have a script of their own, and need nothing else: not even their origin. */
const POLICY = "sandbox allow-scripts; default-src 'none'; script-src 'unsafe-inline'; " +
  "style-src 'unsafe-inline'";

/** V8 has one heap sampler in a thread, however many handlers there are. */
let isRecording = false;

/** `go tool pprof` prints the text of an error that has this header. */
function refusal(status: number, text: string, headers: HeadersInit = {}): Response {
  return new Response(`${text}\n`, {
    status,
    headers: { "x-go-pprof": "1", "content-type": "text/plain; charset=utf-8", ...headers },
  });
}

function answer(body: BodyInit, type: string, headers: HeadersInit = {}): Response {
  return new Response(body, {
    headers: { "content-type": type, "cache-control": "no-store", ...headers },
  });
}

async function recordThisProcess(
  kind: RecordingKind,
  durationMs: number,
  signal: AbortSignal,
): ReturnType<Recorder["finish"]> {
  const session = new Session();
  session.connect();
  const relay = "Deno" in globalThis ? new BroadcastChannel(RELAY_CHANNEL) : undefined;
  const inspector: Inspector = new Inspector(({ id, method, params }) => {
    if (relay && method!.startsWith("NodeWorker.")) {
      relay.postMessage({ method, params });
      return inspector.receive({ id: id! });
    }
    session.post(method!, params as object, (error, result) => {
      inspector.receive({ id: id!, result, ...error && { error } });
    });
  });
  session.on("inspectorNotification", (message) => inspector.receive(message));
  relay?.addEventListener("message", ({ data }) => inspector.receive(data));
  try {
    const recorder = new Recorder({ kind });
    await recorder.attach(inspector, () => {}, { target: "self" });
    await sleep(durationMs, { signal });
    return await recorder.finish();
  } finally {
    inspector.close();
    session.disconnect();
    relay?.postMessage({ method: "NodeWorker.disable" });
    relay?.close();
  }
}

/** Names are the business of the server that mounts the handler. A `GET` starts a recording. */
const GUARD = new SiteGuard({ hasSecret: true, refusesLinks: true });

async function respond(request: Request, maxDurationMs: number): Promise<Response> {
  const { pathname, searchParams } = new URL(request.url);
  const [path, name] = /\/debug\/pprof(?:\/([^/]*))?$/.exec(pathname) ?? [];
  if (path === undefined) return refusal(404, "Profiles are below /debug/pprof/");
  if (GUARD.check(request)) return refusal(403, "A page of another site cannot ask for profiles");
  // Profiles have their symbols, so there are none to look up.
  if (name === "symbol") return answer("num_symbols: 0\n", "text/plain");
  if (request.method !== "GET") return refusal(405, "Use GET", { allow: "GET" });
  if (name === undefined) return refusal(301, "See pprof/", { location: "pprof/" });
  if (name === "") return answer(INDEX, "text/html; charset=utf-8");
  // The arguments are left out, since they may hold a password.
  if (name === "cmdline") return answer(process.argv.slice(0, 2).join("\0"), "text/plain");
  const route = ROUTES.get(name);
  if (route === undefined) return refusal(404, `Unknown profile: use ${[...ROUTES.keys()]}`);

  const { seconds = `${route.seconds}`, format, ...others } = Object.fromEntries(searchParams);
  // V8 collects garbage before every heap profile, which is what Go's `gc=1` asks for.
  const unknown = Object.keys(others).find((key) => key !== "gc" || name !== "heap");
  if (unknown !== undefined) return refusal(400, `Unknown parameter "${unknown}"`);
  if (format !== undefined && (format !== "svg" || route.kind === "trace")) {
    return refusal(400, "The only format is svg, for profile, heap and allocs");
  }
  const durationMs = Number(seconds) * 1_000;
  if (!(durationMs > 0 && durationMs <= maxDurationMs)) {
    return refusal(400, `"seconds" must be above 0 and at most ${maxDurationMs / 1_000}`);
  }
  if (isRecording) return refusal(409, "Another recording is running");
  isRecording = true;
  const { profile, timeline } = await recordThisProcess(route.kind, durationMs, request.signal)
    .finally(() => isRecording = false);
  const policy = { "content-security-policy": POLICY };
  if (route.kind === "trace") {
    return answer(timelinePage(timeline), "text/html; charset=utf-8", policy);
  }
  if (format) return answer(flameGraph(profile, { title: route.summary }), "image/svg+xml", policy);
  return answer(writeProfile(profile), "application/octet-stream", {
    "content-disposition": `attachment; filename="${name}.pb.gz"`,
  });
}

/**
 * Returns a fetch handler for the paths of Go's `net/http/pprof`, which records this process and its
 * workers. Nothing runs between requests. It checks no password: mount it behind yours. On Deno it
 * needs `--allow-sys`, and records the workers that call {@linkcode profileWorker}.
 *
 * @example
 * ```ts
 * import { profileHandler, readProfile } from "@groundwork/std/profile";
 * import { assertEquals } from "@std/assert";
 *
 * const handler = profileHandler();
 * const response = await handler(new Request("http://localhost/debug/pprof/profile?seconds=0.05"));
 * const profile = readProfile(new Uint8Array(await response.arrayBuffer()));
 * assertEquals(profile.sampleTypes[1]?.type, "cpu");
 * ```
 */
export function profileHandler(
  options: ProfileHandlerOptions = {},
): (request: Request) => Promise<Response> {
  const { maxDurationMs = 300_000 } = checkOptions("profileHandler()", options, {
    maxDurationMs: "positive",
  });
  return (request) => respond(request, maxDurationMs);
}
