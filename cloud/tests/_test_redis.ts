import type { Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { dialSocket } from "../../_internal/net/dial.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { HOSTNAME, withPortHidden } from "./_test_clients.ts";
import {
  BEHIND_RELAY,
  CERTIFICATE_FILES,
  CERTIFICATES,
  clockCases,
  forkCase,
  HELPERS_LACK_TLS,
  LOG_IN_MEMORY,
  PASSWORD,
  readyLineCase,
} from "./_test_shared_cases.ts";
import { IN_MEMORY, type Server, type ServerTable } from "./_test_table.ts";

const TLS_PORT = 6380;
const ARGS = ["--requirepass", PASSWORD, "--maxclients", "10", "--databases", "2"];
const TLS_ARGS = [
  ...["--tls-port", `${TLS_PORT}`, "--tls-auth-clients", "no"],
  ...["--tls-cert-file", "/tls/cert.pem", "--tls-key-file", "/tls/key.pem"],
];
const HANDSHAKE_BYTE = "\x16";
const LOGIN = `AUTH ${PASSWORD}`;
const TOO_MANY = "-ERR max number of clients reached";

function connect(server: Server): Promise<RedisClient> {
  return RedisClient.connect(`redis://:${PASSWORD}@${HOSTNAME}:${server.port()}`);
}

async function command(server: Server, ...words: [string, ...string[]]): Promise<unknown> {
  await using client = await connect(server);
  return await client.command(...words);
}

function dial(server: Server, target?: number): Promise<Socket> {
  return dialSocket({ hostname: HOSTNAME, port: server.port(target) });
}

/** Sends an inline command. Returns the reply, which must be short, or `no reply`. */
function say(socket: Socket, line: string): Promise<string> {
  return new Promise((resolve) => {
    const fail = () => resolve("no reply");
    socket.on("error", fail).once("end", fail).once("data", (bytes) => {
      // A server that expects TLS may send an alert.
      if (/^[-+$]/.test(`${bytes}`)) resolve(`${bytes}`.trimEnd());
      else fail();
    });
    socket.resume().write(`${line}\r\n`);
  });
}

/** Returns the reply to the last of some commands on a new connection. */
async function lastReply(socket: Socket, ...lines: string[]): Promise<string> {
  try {
    for (const line of lines.slice(0, -1)) await say(socket, line);
    return await say(socket, lines.at(-1)!);
  } finally {
    socket.destroy();
  }
}

/** Opens connections until one is refused, or there are more than 20. */
async function fill(server: Server): Promise<{ opened: number; next: string }> {
  await using first = await connect(server);
  // The server learns only later that a client has left.
  const isAlone = async () => /^connected_clients:1\r/m.test(`${await first.command("INFO")}`);
  await until(isAlone);

  const others: Socket[] = [];
  let next = "+OK";
  while (next === "+OK" && others.length < 20) {
    others.push(await dial(server));
    next = await say(others.at(-1)!, LOGIN);
  }

  for (const socket of others) socket.destroy();
  await until(isAlone);
  return { opened: next === "+OK" ? others.length + 1 : others.length, next };
}

export const REDIS: ServerTable = {
  server: "redis",
  setups: {
    redis: {
      commands: {
        image: "redis:7.2",
        ports: [6379, TLS_PORT],
        command: [...ARGS, ...TLS_ARGS],
        volumes: ["./tls:/tls"],
      },
      helper: { start: "startRedis", options: { args: ARGS } },
    },
  },
  files: CERTIFICATE_FILES,
  cases: {
    settings: [{
      name: "has as many databases as it was given",
      ask: async (server) => [
        await lastReply(await dial(server), LOGIN, "SELECT 1"),
        await lastReply(await dial(server), LOGIN, "SELECT 2"),
      ],
      is: ["+OK", "-ERR DB index is out of range"],
    }, {
      name: "maxclients 10 refuses the eleventh connection",
      ask: fill,
      is: { opened: 10, next: TOO_MANY },
    }],

    logins: [{
      name: "checks the password",
      ask: async (server) => ({
        right: await lastReply(await dial(server), LOGIN),
        wrong: await lastReply(await dial(server), "AUTH wrong"),
        none: await lastReply(await dial(server), "GET key"),
      }),
      is: {
        right: "+OK",
        wrong: "-WRONGPASS invalid username-password pair or user is disabled.",
        none: "-NOAUTH Authentication required.",
      },
    }],

    addresses: [{
      name: "knows both ends of a connection",
      async ask(server) {
        const socket = await dial(server);
        const clientPort = socket.localPort!;
        const info = await lastReply(socket, LOGIN, "CLIENT INFO");
        return {
          client: withPortHidden(/ addr=(\S*)/.exec(info)![1]!, clientPort),
          server: withPortHidden(/ laddr=(\S*)/.exec(info)![1]!, server.port()),
        };
      },
      is: { client: "127.0.0.1:PORT", server: "127.0.0.1:PORT" },
      onlyOurs: { because: BEHIND_RELAY },
    }, {
      name: "reports its port",
      ask: async (server) =>
        withPortHidden(/tcp_port:\d+/.exec(`${await command(server, "INFO")}`)![0], server.port()),
      is: "tcp_port:PORT",
      onlyOurs: { because: BEHIND_RELAY },
    }],

    tls: [{
      name: "is spoken on tls-port, with the mounted certificate",
      async ask(server) {
        // A server without TLS could wait for the end of a real handshake's first line.
        const reply = await lastReply(await dial(server, TLS_PORT), `${HANDSHAKE_BYTE} malformed`);
        if (reply !== "no reply") return "not offered";

        const options = { host: HOSTNAME, port: server.port(TLS_PORT), ca: CERTIFICATES.ca };
        return await lastReply(connectTls(options), LOGIN);
      },
      is: "+OK",
      except: [{ under: ["helper"], is: "not offered", because: HELPERS_LACK_TLS }],
    }, {
      name: "is demanded on tls-port",
      ask: async (server) => await lastReply(await dial(server, TLS_PORT), LOGIN),
      is: "no reply",
      except: [{ under: IN_MEMORY, is: "+OK", because: "A server in memory has only one port." }],
    }],

    log: [readyLineCase(/Ready to accept connections tcp/), {
      name: "warns that maxclients is reached",
      provoke: fill,
      line: /Connections are refused: maxclients allows 10/,
      is: true,
      except: [LOG_IN_MEMORY],
      onlyOurs: { because: "Redis only counts them." },
    }],

    clock: clockCases(async (server) => {
      const [seconds] = await command(server, "TIME") as string[];
      return Number(seconds) * 1_000;
    }),

    forks: [forkCase({
      add: (server, word) => command(server, "RPUSH", "words", word),
      list: async (server) => await command(server, "LRANGE", "words", "0", "-1") as string[],
      setting: { ask: fill, is: { opened: 10, next: TOO_MANY } },
    })],
  },
};
