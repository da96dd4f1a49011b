import { type Reply, request, withPortHidden } from "./_test_clients.ts";
import {
  forkCase,
  HOUR_MS,
  jumpCase,
  PASSWORD,
  readyLineCase,
  webPageCase,
} from "./_test_shared_cases.ts";
import { ON_FOLDERS, type Server, type ServerTable } from "./_test_table.ts";

const OPTIONS = { password: PASSWORD, limits: { maxTxnOperations: 2, maxRequestBytes: 2_000 } };
const WRONG_LOGIN = "etcdserver: authentication failed, invalid user ID or password";
const TOO_MANY_OPERATIONS = "etcdserver: too many operations in txn request";
/** By port. */
const TOKENS = new Map<number, string>();

function logIn(server: Server, name = "root", password = PASSWORD): Promise<Reply> {
  return request(server.port(), "POST /v3/auth/authenticate", { body: { name, password } });
}

/** Calls the JSON gateway as `root`. A login is slow, so its token serves until it is refused. */
async function call(server: Server, path: string, body: object = {}): Promise<Reply> {
  const port = server.port();
  const send = () =>
    request(port, `POST /v3/${path}`, { headers: { authorization: TOKENS.get(port)! }, body });
  const reply = TOKENS.has(port) ? await send() : undefined;
  if (reply !== undefined && reply.status !== 401) return reply;

  TOKENS.set(port, (await logIn(server)).json().token);
  return await send();
}

function outcomeOf(reply: Reply): string {
  return reply.status === 200 ? "accepted" : reply.json().message;
}

async function tryTransaction(server: Server, operations: number): Promise<string> {
  const success = Array.from({ length: operations }, () => ({ requestRange: { key: btoa("k") } }));
  return outcomeOf(await call(server, "kv/txn", { success }));
}

async function tryValue(server: Server, bytes: number): Promise<string> {
  return outcomeOf(
    await call(server, "kv/put", { key: btoa("k"), value: btoa("v".repeat(bytes)) }),
  );
}

export const ETCD: ServerTable = {
  server: "etcd",
  setups: {
    etcd: {
      commands: {
        image: "bitnami/etcd:3.4",
        ports: [2379],
        environment: {
          ETCD_ROOT_PASSWORD: PASSWORD,
          ETCD_MAX_TXN_OPS: "2",
          ETCD_MAX_REQUEST_BYTES: "2000",
        },
      },
      helper: { start: "startEtcd", options: OPTIONS },
    },
  },
  cases: {
    settings: [{
      name: "--max-txn-ops=2 refuses a third operation",
      ask: async (server) => [await tryTransaction(server, 2), await tryTransaction(server, 3)],
      is: ["accepted", TOO_MANY_OPERATIONS],
    }, {
      name: "--max-request-bytes refuses a larger value",
      ask: async (server) => [await tryValue(server, 1_000), await tryValue(server, 3_000)],
      is: ["accepted", "etcdserver: request is too large"],
    }, {
      name: "is one member",
      ask: async (server) => (await call(server, "cluster/member/list")).json().members.length,
      is: 1,
      except: [{
        under: ON_FOLDERS,
        is: 3,
        because: "A folder has three nodes, as it has had in every release.",
      }],
    }],

    logins: [{
      name: "checks the password of root",
      ask: async (server) => ({
        right: outcomeOf(await logIn(server)),
        wrong: outcomeOf(await logIn(server, "root", "wrong")),
        none: outcomeOf(
          await request(server.port(), "POST /v3/kv/range", { body: { key: btoa("k") } }),
        ),
      }),
      is: { right: "accepted", wrong: WRONG_LOGIN, none: "etcdserver: user name is empty" },
    }, {
      name: "knows its users",
      async ask(server) {
        const added = await call(server, "auth/user/add", { name: "app", password: "own" });
        return {
          added: outcomeOf(added),
          ownPassword: outcomeOf(await logIn(server, "app", "own")),
          passwordOfRoot: outcomeOf(await logIn(server, "app")),
        };
      },
      is: { added: "accepted", ownPassword: "accepted", passwordOfRoot: WRONG_LOGIN },
    }, {
      name: "tells its health without one",
      ask: async (server) => (await request(server.port(), "GET /health")).status,
      is: 200,
    }, webPageCase("/version")],

    addresses: [{
      name: "advertises the port of its clients, and has one for peers",
      async ask(server) {
        const [{ clientURLs, peerURLs = [] }] =
          (await call(server, "cluster/member/list")).json().members;
        return { clients: withPortHidden(`${clientURLs}`, server.port()), peers: peerURLs.length };
      },
      is: { clients: "http://127.0.0.1:PORT", peers: 1 },
      except: [{
        under: ON_FOLDERS,
        is: { clients: "http://127.0.0.1:PORT", peers: 0 },
        because: "The nodes of a folder reach each other within their process.",
      }],
    }],

    tls: { lacks: "TLS stops the start of a container, and the helper has no option for it." },

    log: [readyLineCase(/ready to serve client requests/)],

    clock: [jumpCase({
      name: "ends a lease of an hour by a jump",
      async ask(server) {
        const { ID } = (await call(server, "lease/grant", { TTL: 3_600 })).json();
        await using _jump = await server.advanceTime(2 * HOUR_MS);
        return (await call(server, "lease/timetolive", { ID })).json().TTL;
      },
      is: "-1",
    })],

    forks: [forkCase({
      add: (server, word) => call(server, "kv/put", { key: btoa(`/${word}`) }),
      async list(server) {
        const reply = await call(server, "kv/range", { key: btoa("/"), range_end: btoa("0") });
        return reply.json().kvs.map(({ key }: { key: string }) => atob(key).slice(1));
      },
      setting: { ask: (server) => tryTransaction(server, 3), is: TOO_MANY_OPERATIONS },
    })],
  },
};
