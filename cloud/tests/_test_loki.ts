import { systemClock } from "../../_internal/time.ts";
import { type Reply, request, requestOk } from "./_test_clients.ts";
import { clockCases, forkCase, readyLineCase, webPageCase } from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

const CONFIG = `auth_enabled: false
limits_config: { max_line_size: 100, max_entries_limit_per_query: 500 }
ingester: { chunk_idle_period: 1m }
`;

function push(server: Server, stream: Record<string, string>, line: string): Promise<Reply> {
  const values = [[`${Math.floor(systemClock.now())}000000`, line]];
  return request(server.port(), "POST /loki/api/v1/push", {
    body: { streams: [{ stream, values }] },
  });
}

async function tryLine(server: Server, bytes: number): Promise<number> {
  return (await push(server, { job: "sizes" }, "x".repeat(bytes))).status;
}

async function tryLimit(server: Server, limit: number): Promise<number> {
  const query = new URLSearchParams({ query: '{job="sizes"}', limit: `${limit}` });
  return (await request(server.port(), `GET /loki/api/v1/query_range?${query}`)).status;
}

async function read(server: Server, path: string) {
  return (await requestOk(server.port(), `GET /loki/api/v1/${path}`)).json().data;
}

export const LOKI: ServerTable = {
  server: "loki",
  setups: {
    loki: {
      commands: {
        image: "grafana/loki:3.0.0",
        ports: [3100],
        volumes: ["./loki.yaml:/etc/loki/local-config.yaml"],
      },
      helper: { start: "startLogs", options: { config: "loki.yaml" } },
    },
  },
  files: { "loki.yaml": CONFIG },
  cases: {
    settings: [{
      name: "max_line_size refuses a longer line",
      ask: async (server) => [await tryLine(server, 100), await tryLine(server, 101)],
      is: [204, 400],
    }, {
      name: "max_entries_limit_per_query refuses a higher limit",
      ask: async (server) => [await tryLimit(server, 500), await tryLimit(server, 501)],
      is: [200, 400],
    }],

    logins: [webPageCase("/loki/api/v1/labels")],

    addresses: { lacks: "No response of Loki's API has the client's address." },

    tls: { lacks: "TLS stops the start of a container, and the helper has no option for it." },

    log: [readyLineCase(/Loki started/), {
      name: "names the keys that have no effect",
      line: /loki.*have no effect: ingester/,
      is: true,
      onlyOurs: { because: "They have an effect in Loki." },
    }],

    clock: clockCases(async (server) => {
      const [{ value: [seconds] }] = (await read(server, "query?query=vector(1)")).result;
      return seconds * 1_000;
    }),

    forks: [forkCase({
      add: (server, word) => push(server, { word }, word),
      list: (server) => read(server, "label/word/values"),
      setting: { ask: (server) => tryLine(server, 101), is: 400 },
    })],
  },
};
