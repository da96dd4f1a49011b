import { constants, copyFileSync, readdirSync } from "node:fs";
import { join } from "@std/path";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import {
  createHandler,
  DEFAULT_SEARCH_HTTP_LIMITS,
  type SearchHandler,
} from "../../../servers/elasticsearch/mod.ts";
import type { DriverContext } from "../../drivers/driver.ts";
import { appOf } from "../../drivers/http_door.ts";
import { type HttpDriver, httpDriver, type HttpStore } from "../../drivers/http_driver.ts";
import { fillOnce } from "../../stack/first_start.ts";
import { capture, replay, type SearchData } from "./_capture.ts";
import { withCors } from "./_cors.ts";
import {
  ELASTICSEARCH,
  type ElasticsearchSettings,
  type ElasticsearchTlsSettings,
} from "./definition.ts";
import { configure, fill, hasContents } from "./_settings.ts";

type Settings = ElasticsearchSettings & ElasticsearchTlsSettings;

interface Store extends HttpStore<SearchData> {
  /** The API without the guards of the door. */
  readonly api: SearchHandler;
}

const READ_PATH =
  /\/_(?:analyze|count|explain|field_caps|mget|msearch|pit|refresh|search|terms_enum|validate)(?:\/|$)/;
const CAUSE = {
  type: "cluster_block_exception",
  reason: "disk usage exceeded flood-stage watermark",
};
const REFUSAL = { error: { root_cause: [CAUSE], ...CAUSE }, status: 429 };

/** Lists the indexes. */
export async function namesIn(handler: SearchHandler): Promise<string[]> {
  const response = await handler(new Request("http://localhost/_alias?expand_wildcards=all"));
  if (!response.ok) throw new Error(`Cannot list the indexes: ${await response.text()}`);
  return Object.keys(await response.json());
}

function copyFolder(from: string, to: string): void {
  makePrivateFolder(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const paths = [join(from, entry.name), join(to, entry.name)] as const;
    if (entry.isDirectory() || entry.isSymbolicLink()) copyFolder(...paths);
    else if (!/^_?lock$/.test(entry.name)) copyFileSync(...paths, constants.COPYFILE_FICLONE);
  }
}

/** Puts the stack's refusal of a login into the API's format. Elastic's own health check looks for its words. */
function asSecurityError(request: Request, response: Response): Response {
  if (response.status !== 401) return response;
  const reason = request.headers.has("authorization")
    ? "unable to authenticate user"
    : "missing authentication credentials";
  const cause = { type: "security_exception", reason };
  const headers = new Headers(response.headers);
  headers.delete("content-length");
  headers.set("content-type", "application/json");
  return Response.json({ error: { root_cause: [cause], ...cause }, status: 401 }, {
    status: 401,
    headers,
  });
}

/** Opens the indexes, and gives new ones the contents of the settings or of an original. */
async function openApi(context: DriverContext<Settings, SearchData>): Promise<SearchHandler> {
  const { settings, folder, data, clock, log } = context;
  const options = { clock, log, version: settings.version };
  if (folder !== undefined && hasContents(settings)) {
    await fillOnce(folder, context.stack!.log, async (dataDir) => {
      await using first = await createHandler({ ...options, dataDir });
      await fill(first, settings);
    });
  }

  await using resources = new AsyncDisposableStack();
  const api = resources.use(await createHandler({ ...options, ...folder && { dataDir: folder } }));
  if (!folder && !data && hasContents(settings)) await fill(api, settings);
  const isConfigured = data !== undefined && await replay(api, data);
  if (!isConfigured) await configure(api, settings);
  resources.move();
  return api;
}

async function open(context: DriverContext<Settings, SearchData>): Promise<Store> {
  const { settings, folder } = context;
  const api = await openApi(context);
  const app = appOf(context, ELASTICSEARCH.id, {
    password: settings.password,
    around: async (c, next) => asSecurityError(c.req, await next()),
  });
  // Those rules decide who comes in, so the handler gets neither the password nor the address.
  app.all("/*", (c) => api(c.req));

  return {
    api,
    handler: withCors(app.fetch, settings),
    capture: () => capture(api),
    async check() {
      const response = await api(new Request("http://localhost/_cluster/health"));
      const { status } = await response.json();
      if (status === "red") {
        throw new Error("an index is damaged or its folder is gone; see the log");
      }
    },
    stats() {
      const { indexes, searches, documentsWritten } = api.stats();
      return { indexes, searches_total: searches, documents_written_total: documentsWritten };
    },
    // The indexes change their files only on this thread, so a copy without a pause is as whole as a crash leaves them.
    backup: (target) => Promise.resolve().then(() => copyFolder(folder!, target)),
    async verify() {
      for (const name of await namesIn(api)) {
        const [problem] = await (await api.index(name)).check();
        if (problem !== undefined) throw new Error(problem);
      }
    },
    close: () => api.close(),
  };
}

/** The driver of the Elasticsearch-compatible server. */
export const driver: HttpDriver<Settings, SearchData, Store> = httpDriver({
  definition: ELASTICSEARCH,
  // The handler has the exact limit, and responds in the API's format.
  door: ({ settings: { tls, requiresTls } }) => ({
    tls,
    requiresTls,
    limits: { bodyBytes: 4 * DEFAULT_SEARCH_HTTP_LIMITS.maxBodyBytes },
  }),
  open,
  refusal({ method, url }) {
    if (/^(?:GET|HEAD)$/.test(method) || READ_PATH.test(new URL(url).pathname)) return undefined;
    const headers = { "x-elastic-product": "Elasticsearch" };
    return Response.json(REFUSAL, { status: 429, headers });
  },
});
