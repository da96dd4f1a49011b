import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import type { LogEntry } from "../../../_internal/log.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { serve } from "../../../web/server/mod.ts";
import { HEADERS, type PushBody } from "../protocol.ts";
import { LogAgent } from "./mod.ts";

type Entry = { labels: Record<string, string>; ns: string; line: string; fields?: object };

/** A folder, and an aggregator that stores each batch ID once and whose responses a test can replace. */
export function setUp() {
  const folder = temporaryFolder(), entries: Entry[] = [], ids = new Set<string | null>();
  const server = serve({ port: 0 }, async (request): Promise<Response> => {
    const { headers } = request, bytes = Buffer.from(await request.arrayBuffer());
    const body: PushBody = JSON.parse(
      `${headers.has("content-encoding") ? gunzipSync(bytes) : bytes}`,
    );
    const values = body.streams.flatMap(({ stream: labels, values }) =>
      values.map(([ns, line, fields]) => ({ labels, ns, line, ...fields && { fields } }))
    );
    rig.requests.push(headers);
    const refusal = rig.before?.(values);
    if (refusal) return refusal;
    if (!ids.has(headers.get(HEADERS.batch))) entries.push(...values);
    ids.add(headers.get(HEADERS.batch));
    return rig.after?.() ?? new Response(null, { status: 204 });
  });
  const rig = {
    entries,
    url: `127.0.0.1:${server.addr.port}`,
    requests: [] as Headers[],
    logged: [] as LogEntry[],
    before: undefined as ((values: Entry[]) => Response | undefined) | undefined,
    after: undefined as (() => Response) | undefined,
    path: (name: string) => `${folder.path}/${name}`,
    lines: () => entries.map(({ line }) => line),
    start: (config: object = {}, stdin?: ReadableStream<Uint8Array>): Promise<LogAgent> =>
      LogAgent.start({
        config: {
          name: "web-01",
          state_dir: rig.path("state"),
          sources: [rig.path("*.log")],
          aggregators: [rig.url],
          ...config,
          limits: { poll_interval: "2ms", max_backoff: "5ms", ...Reflect.get(config, "limits") },
        },
        stdin,
        log: (entry) => rig.logged.push(entry),
      }),
    async [Symbol.asyncDispose]() {
      await server.close();
      folder[Symbol.dispose]();
    },
  };
  return rig;
}
