/** Real shippers, with nothing but the server's address in their settings. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { found, numbered } from "../_test_helpers.ts";
import { LogServer } from "../mod.ts";

const LINES = numbered(300);
const PINO = 'import { pino } from "npm:pino@10.4.0";';
const WINSTON = `import winston from "npm:winston@3.19.0";
  import Loki from "npm:winston-loki@6.1.7";`;

function winston(isJson: boolean): string {
  return `${WINSTON}
    const loki = new Loki({ host: url, json: ${isJson}, labels: { app: "shop" }, interval: 0.05, basicAuth: "any:secret" });
    const logger = winston.createLogger({ transports: [loki] });`;
}

/** Each makes a `logger`, and has the label that marks its lines. */
const SHIPPERS = {
  "pino-loki": [
    `${PINO} import { pinoLoki } from "npm:pino-loki@3.0.0";
    const basicAuth = { username: "any", password: "secret" };
    const logger = pino(pinoLoki({ host: url, basicAuth, labels: { app: "shop" }, batching: { interval: 0.05 } }));`,
    "app",
  ],
  "winston-loki with JSON": [winston(true), "app"],
  "winston-loki with protobuf": [winston(false), "app"],
  "pino-elasticsearch": [
    `${PINO} import elastic from "npm:pino-elasticsearch@9.0.0";
    const auth = { username: "any", password: "secret" };
    const logger = pino(elastic({ node: url, auth, index: "shop", flushBytes: 1000, flushInterval: 50 }));`,
    "index",
  ],
};

/** Runs a program until the server has all lines, and returns them. */
async function receive(server: LogServer, command: string, args: string[]) {
  const child = new Deno.Command(command, { args, stdin: "null", stdout: "null", stderr: "piped" })
    .spawn();
  let errors: string | undefined;
  const ended = Promise.all([new Response(child.stderr).text(), child.status]).then(([text]) =>
    errors = text
  );
  try {
    await until("all lines", () => {
      if (server.stats().lines >= LINES.length) return true;
      if (errors !== undefined) throw new Error(`${command} has ended: ${errors}`);
    });
  } finally {
    if (errors === undefined) child.kill("SIGKILL");
    await ended;
  }
  const lines = await found(server.store);
  assertEquals(lines.map(({ line }) => /line \d+/.exec(line)?.[0]).sort(), LINES.toSorted());
  return lines;
}

for (const [name, [setUp, label]] of Object.entries(SHIPPERS)) {
  ifAllowed.test(`${name} delivers into \`LogServer\``, async () => {
    await using server = await LogServer.start({ port: 0, token: "secret" });
    const source = `const url = "${server.url}"; ${setUp}
      for (const line of ${JSON.stringify(LINES)}) logger.info(line, { user: 7 });
      setInterval(() => {}, 1000);`;
    const [first] = await receive(server, Deno.execPath(), ["eval", ...STD_FLAGS, source]);
    assertEquals([first!.labels[label!], first!.fields?.original_time], ["shop", undefined]);
  });
}

const RSYSLOG = "/usr/sbin/rsyslogd";

function hasRsyslog(): boolean {
  try {
    Deno.statSync(RSYSLOG);
    return [...Deno.readDirSync("/usr/lib")].some(({ name }) => {
      if (!name.endsWith("-linux-gnu")) return false;
      return Deno.statSync(`/usr/lib/${name}/rsyslog/omelasticsearch.so`).isFile;
    });
  } catch {
    return false;
  }
}

const ignore = !hasRsyslog(), note = ignore ? " (ignored: needs rsyslog-elasticsearch)" : "";

for (const bulk of ["on", "off"]) {
  ifAllowed.test(
    `rsyslog's omelasticsearch with bulkmode ${bulk} delivers into \`LogServer\`${note}`,
    {
      ignore,
    },
    async () => {
      using folder = temporaryFolder();
      await using server = await LogServer.start({ port: 0, token: "secret" });
      const [input, config, pid] = ["app.log", "rsyslog.conf", "pid"].map((name) =>
        join(folder.path, name)
      );
      Deno.writeTextFileSync(input!, `${LINES.join("\n")}\n`);
      Deno.writeTextFileSync(
        config!,
        `global(workDirectory="${folder.path}" localHostname="web-01")
      module(load="imfile")
      module(load="omelasticsearch")
      input(type="imfile" file="${input}" tag="shop" ruleset="ship")
      ruleset(name="ship") {
        action(type="omelasticsearch" server="127.0.0.1" serverport="${server.port}" bulkmode="${bulk}" uid="any" pwd="secret")
      }`,
      );
      const [first] = await receive(server, RSYSLOG, ["-n", "-f", config!, "-i", pid!]);
      assertEquals([first!.source, first!.labels.index], ["web-01", "system"]);
    },
  );
}
