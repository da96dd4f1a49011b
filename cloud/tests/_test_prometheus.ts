import { request, requestOk } from "./_test_clients.ts";
import { clockCases, forkCase, readyLineCase, webPageCase } from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

async function read(server: Server, path: string) {
  return (await requestOk(server.port(), `GET /api/v1/${path}`)).json().data;
}

async function scrapeIntervalOf(server: Server): Promise<string | undefined> {
  return /scrape_interval: (\S+)/.exec((await read(server, "status/config")).yaml)?.[1];
}

export const PROMETHEUS: ServerTable = {
  server: "prometheus",
  setups: {
    prometheus: {
      commands: {
        image: "prom/prometheus",
        ports: [9090],
        command: [
          "--config.file=/etc/prometheus/prometheus.yml",
          "--storage.tsdb.retention.time=3d",
          "--web.route-prefix=/metrics-api",
          "--web.enable-remote-write-receiver",
        ],
        volumes: ["./prometheus.yml:/etc/prometheus/prometheus.yml"],
      },
      helper: { start: "startPrometheus", options: { config: "prometheus.yml" } },
    },
  },
  files: { "prometheus.yml": "global:\n  scrape_interval: 7m\n" },
  cases: {
    settings: [{
      name: "has the configuration that it was given",
      ask: scrapeIntervalOf,
      is: "7m",
    }, {
      name: "has the retention that it was given",
      ask: async (server) => (await read(server, "status/runtimeinfo")).storageRetention,
      is: "3d",
      except: [{ under: ["helper"], is: "", because: "It keeps all, since its clock may jump." }],
    }, {
      name: "answers below --web.route-prefix",
      ask: async (server) =>
        (await request(server.port(), "GET /metrics-api/api/v1/labels")).status,
      is: 200,
      except: [{ under: ["helper"], is: 404, because: "The helper has no option for a prefix." }],
    }],

    logins: [webPageCase("/api/v1/labels")],

    addresses: { lacks: "No response has the client's address." },

    tls: { lacks: "--web.config.file, which has TLS and logins, stops the start of a container." },

    log: [readyLineCase(/Server is ready to receive web requests/)],

    clock: clockCases(async (server) => {
      const [seconds] = (await read(server, "query?query=time()")).result;
      return seconds * 1_000;
    }),

    forks: [forkCase({
      add: (server, word) =>
        requestOk(server.port(), "POST /api/v1/import/prometheus", {
          body: `words{word="${word}"} 1\n`,
        }),
      list: (server) => read(server, "label/word/values"),
      setting: { ask: scrapeIntervalOf, is: "7m" },
    })],
  },
};
