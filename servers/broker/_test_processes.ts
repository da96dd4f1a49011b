/** A broker and Debian's RabbitMQ as programs of their own, on loopback. */
import { existsSync } from "node:fs";
import { fromFileUrl } from "@std/path";
import { IS_ALLOWED } from "../../_internal/testing/permissions.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { sleep } from "../../_internal/time.ts";
import { AmqpClient } from "./amqp/client.ts";

const RABBITMQ = "/usr/lib/rabbitmq/bin/rabbitmq-server";
export const HAS_RABBITMQ = IS_ALLOWED && existsSync(RABBITMQ);
const CLI = fromFileUrl(new URL("./cli.ts", import.meta.url));

export interface BrokerProcess extends AsyncDisposable {
  readonly url: string;
  readonly pid: number;
}

/** Starts a program, which its disposal ends with SIGKILL. */
function spawn(program: string, args: string[], env: Record<string, string> = {}) {
  const child = new Deno.Command(program, { args, env, stdin: "null", stdout: "null" }).spawn();
  let hasEnded = false;
  const status = child.status.then(() => hasEnded = true);
  return {
    pid: child.pid,
    async answers(url: string) {
      while (
        !await AmqpClient.connect(url).then((one) => (one[Symbol.dispose](), true), () => false)
      ) {
        if (hasEnded) throw new Error(`${program} has ended`);
        await sleep(50);
      }
    },
    async [Symbol.asyncDispose]() {
      if (!hasEnded) child.kill("SIGKILL");
      await status;
    },
  };
}

export async function spawnBroker(
  folder: string,
  port = freePort(),
  command = [CLI, "serve"],
): Promise<BrokerProcess> {
  const flags = ["--data", folder, "--amqp-port", `${port}`, "--kafka-port", "0"];
  const child = spawn(Deno.execPath(), ["run", "-A", ...STD_FLAGS, ...command, ...flags], {
    BROKER_SECRET: "s",
  });
  const url = `amqp://127.0.0.1:${port}`;
  await child.answers(url);
  return { ...child, url };
}

/** Its schedulers do not spin while idle, which would count as its processor time. */
export async function spawnRabbitMq(
  vhosts = ["/"],
): Promise<BrokerProcess & { managementUrl: string }> {
  await using parts = new AsyncDisposableStack();
  const { path } = parts.use(temporaryFolder());
  const [port, managementPort, mapperPort] = [freePort(), freePort(), `${freePort()}`];
  parts.use(spawn("epmd", ["-address", "127.0.0.1", "-port", mapperPort]));
  Deno.writeTextFileSync(`${path}/plugins`, "[rabbitmq_management].");
  const rights = { user: "guest", configure: ".*", read: ".*", write: ".*" };
  const definitions = {
    users: [{ name: "guest", password: "guest", tags: "administrator" }],
    vhosts: vhosts.map((name) => ({ name })),
    permissions: vhosts.map((vhost) => ({ vhost, ...rights })),
  };
  Deno.writeTextFileSync(`${path}/definitions.json`, JSON.stringify(definitions));
  const config = [
    `load_definitions = ${path}/definitions.json`,
    "management.tcp.ip = 127.0.0.1",
    `management.tcp.port = ${managementPort}`,
  ];
  Deno.writeTextFileSync(`${path}/rabbitmq.conf`, `${config.join("\n")}\n`);
  const child = parts.use(spawn(RABBITMQ, [], {
    HOME: path,
    RABBITMQ_CONFIG_FILE: `${path}/rabbitmq.conf`,
    RUNNING_UNDER_SYSTEMD: "true",
    ERL_EPMD_PORT: mapperPort,
    RABBITMQ_NODENAME: "peer@localhost",
    RABBITMQ_NODE_IP_ADDRESS: "127.0.0.1",
    RABBITMQ_NODE_PORT: `${port}`,
    RABBITMQ_DIST_PORT: `${freePort()}`,
    RABBITMQ_MNESIA_BASE: `${path}/data`,
    RABBITMQ_LOG_BASE: `${path}/log`,
    RABBITMQ_ENABLED_PLUGINS_FILE: `${path}/plugins`,
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "+sbwt none +sbwtdcpu none +sbwtdio none " +
      "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
  }));
  const url = `amqp://127.0.0.1:${port}`;
  await child.answers(url);
  const owned = parts.move();
  const managementUrl = `http://127.0.0.1:${managementPort}`;
  return { url, managementUrl, pid: child.pid, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}
