import {
  basicLogin,
  type Reply,
  request,
  type RequestOptions,
  withPortHidden,
} from "./_test_clients.ts";
import {
  clockCases,
  forkCase,
  HELPERS_LACK_TLS,
  PASSWORD,
  readyLineCase,
  webPageCase,
} from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

const LOGIN = basicLogin("elastic", PASSWORD);
const SETTINGS = { "action.auto_create_index": "words,times" };

function send(server: Server, line: string, options?: RequestOptions): Promise<Reply> {
  return request(server.port(), line, { headers: LOGIN, ...options });
}

function outcomeOf(reply: Reply): string {
  return reply.status < 300 ? "accepted" : `${reply.status} ${reply.json().error.type}`;
}

async function tryOtherIndex(server: Server): Promise<string> {
  return outcomeOf(await send(server, "POST /other/_doc", { body: {} }));
}

export const ELASTICSEARCH: ServerTable = {
  server: "elasticsearch",
  setups: {
    elasticsearch: {
      commands: {
        image: "elasticsearch:8.15.0",
        ports: [9200],
        environment: { ELASTIC_PASSWORD: PASSWORD, "discovery.type": "single-node", ...SETTINGS },
      },
      helper: {
        start: "startElasticsearch",
        options: { version: "8.15.0", password: PASSWORD, clusterSettings: SETTINGS },
      },
    },
  },
  cases: {
    settings: [{
      name: "has the version that it was given",
      ask: async (server) => (await send(server, "GET /")).json().version.number,
      is: "8.15.0",
    }, {
      name: "action.auto_create_index refuses another index",
      ask: tryOtherIndex,
      is: "404 index_not_found_exception",
    }],

    logins: [{
      name: "checks the password",
      async ask(server) {
        const none = await send(server, "GET /", { headers: {} });
        return {
          right: outcomeOf(await send(server, "GET /")),
          wrong: outcomeOf(await send(server, "GET /", { headers: basicLogin("elastic", "no") })),
          none: outcomeOf(none),
          // Elastic's own health check looks for these words.
          reason: /missing authentication credentials/.test(none.text),
          challenge: none.headers["www-authenticate"]?.split(" ")[0],
        };
      },
      is: {
        right: "accepted",
        wrong: "401 security_exception",
        none: "401 security_exception",
        reason: true,
        challenge: "Basic",
      },
    }, webPageCase("/", { headers: LOGIN })],

    addresses: [{
      name: "publishes the address that its clients use",
      async ask(server) {
        const { nodes } = (await send(server, "GET /_nodes/http")).json();
        return Object.values<{ http: { publish_address: string } }>(nodes)
          .map(({ http }) => withPortHidden(http.publish_address, server.port()));
      },
      is: ["127.0.0.1:PORT"],
    }],

    tls: [{
      name: "is spoken with a certificate of its own",
      ask: (server) =>
        send(server, "GET /", { tls: { rejectUnauthorized: false } })
          .then(outcomeOf, () => "not offered"),
      is: "accepted",
      except: [{ under: ["helper"], is: "not offered", because: HELPERS_LACK_TLS }],
    }],

    log: [readyLineCase(/"message": "started"/)],

    clock: clockCases(async (server) => {
      const pipeline = { processors: [{ set: { field: "time", value: "{{_ingest.timestamp}}" } }] };
      const body = { pipeline, docs: [{ _source: {} }] };
      const { docs } = (await send(server, "POST /_ingest/pipeline/_simulate", { body })).json();
      return Date.parse(docs[0].doc._source.time);
    }),

    forks: [forkCase({
      add: (server, word) => send(server, `PUT /words/_doc/${word}?refresh`, { body: {} }),
      async list(server) {
        const { hits } = (await send(server, "GET /words/_search")).json();
        return hits.hits.map(({ _id }: { _id: string }) => _id);
      },
      setting: { ask: tryOtherIndex, is: "404 index_not_found_exception" },
    })],
  },
};
