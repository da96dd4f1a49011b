/**
 * Replays `testdata/*.cases`. They are recorded from Debian's RabbitMQ, which is started for each case, or from
 * the one that `GROUNDWORK_INCUMBENT` names as "AMQP_URL MANAGEMENT_URL".
 *
 * A case has the empty virtual host `v`, and a connection to it with channel 1. The answer to a step is what the
 * client sees after it.
 *
 * ```text
 * [CHANNEL] METHOD [FIELDS]          an AMQP method; "1.0d" among the fields is a double
 * [CHANNEL] publish [EXCHANGE/]KEY BODY [PROPERTIES]
 * [USER:PASSWORD] VERB PATH [BODY]   a request to the management API
 * connect USER:PASSWORD              replaces the connection
 * wait MS                            lets time pass
 * statistics                         waits until RabbitMQ's API shows what has happened
 * ```
 */
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { recordedCases, type Session } from "../../../_internal/testing/recorded_cases.ts";
import { sleep } from "../../../_internal/time.ts";
import { bytes, connect, text } from "../_test_helpers.ts";
import { spawnRabbitMq } from "../_test_processes.ts";
import { Broker } from "../mod.ts";
import { AmqpClient, type Received } from "./client.ts";
import { deathsOf } from "./dead_letter.ts";
import { fingerprint } from "./fields.ts";
import { decodeProperties } from "./message.ts";
import type { MethodName } from "./methods.ts";
import { AmqpError, isChannelError, REPLY_CODES } from "./errors.ts";

const PREAMBLE = ["DELETE vhosts/v", "DELETE vhosts/w", "DELETE users/ada", "PUT vhosts/v"];
const MAX_POLLS = 200;

interface Peer extends AsyncDisposable {
  connect(login: string): Promise<AmqpClient>;
  fetch(path: string, init: RequestInit): Promise<Response>;
  wait(durationMs: number): Promise<void>;
  readonly isRabbit: boolean;
}

function describe(method: Received): string {
  if (method.name === "queue.declare-ok") {
    return `${method.messageCount} ready, ${method.consumerCount} consumers`;
  }
  if (method.body === undefined) return method.name;
  const { headers = {}, ...rest } = decodeProperties(method.properties);
  const deaths = deathsOf(headers).map(({ queue, reason }) => `${reason} in ${queue}`);
  const own = Object.entries({ ...rest, ...headers }).filter(([name]) => !name.includes("-death"))
    .map(([name, value]) => `${name}=${fingerprint(value).replace(/^(.{40}).+/, "$1…")}`);
  const again = "redelivered" in method && method.redelivered ? ["again"] : [];
  return [method.name, text(method.body), ...again, ...own, ...deaths].join(" ");
}

class AmqpSession implements Session {
  readonly #peer: Peer;
  #client: AmqpClient | undefined;

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  async start(): Promise<this> {
    for (const step of [...PREAMBLE, "connect guest:guest"]) await this.#act(step);
    return this;
  }

  async #request(login: string, method: string, path: string, body?: string): Promise<string> {
    const headers = { authorization: `Basic ${btoa(login)}`, "content-type": "application/json" };
    const response = await this.#peer.fetch(`/api/${path}`, {
      method,
      headers,
      body: body ?? null,
    });
    // Erlang writes an empty table as a list.
    const answer = (await response.text()).replaceAll('"properties":[]', '"properties":{}');
    const isShown = response.ok && answer !== "";
    return `${response.status}${isShown ? ` ${fingerprint(JSON.parse(answer))}` : ""}`;
  }

  async #send(channel: number, name: MethodName, json = "{}"): Promise<string[]> {
    const client = this.#client!;
    const fields = JSON.parse(json.replaceAll('"1.0d"', "1.5"));
    const start = client.writer.length;
    const isAnswered = !/ack$|reject$/.test(name);
    const response = isAnswered
      ? client.call(channel, name, fields)
      : client.send(channel, name, fields);
    // 1.5 and 1.0 differ in one byte, and the frame has not left yet.
    const frame = client.writer.view().subarray(start);
    if (json.includes('"1.0d"')) frame[frame.lastIndexOf(0xf8)] = 0xf0;
    const method = await response as Received | undefined;
    return method && /queue.declare|get/.test(name) ? [describe(method)] : [];
  }

  async #act(step: string): Promise<string[]> {
    const long = step.replace(/<(\d+) bytes>/, (_, count) => "x".repeat(count));
    const http = /^(?:(\S+) )?(GET|PUT|POST|DELETE) (\S+)(?: (.*))?$/.exec(long);
    if (http) return [await this.#request(http[1] ?? "guest:guest", http[2]!, http[3]!, http[4])];
    const [, channel = 1, verb, rest] = /^(?:(\d) )?(\S+)(?: (.*))?$/.exec(long)!;
    if (verb === "wait") await this.#peer.wait(Number(rest));
    else if (verb === "statistics") await sleep(this.#peer.isRabbit ? 11_000 : 0);
    else if (verb === "connect") {
      this.#disconnect();
      this.#client = await this.#peer.connect(rest!);
    } else if (verb === "publish") {
      const [, exchange = "", routingKey = "", body = "", properties = "{}"] =
        /^(?:(\S+)\/)?(\S+) (\S+)(?: (.*))?$/.exec(rest!)!;
      this.#client!.publish(
        +channel,
        { exchange, routingKey },
        bytes(body),
        JSON.parse(properties),
      );
    } else return await this.#send(+channel, verb as MethodName, rest);
    return [];
  }

  /** Runs a step, and returns what follows from it. It looks until there are as many lines as expected. */
  async run(step: string, expected: string | undefined): Promise<string> {
    const count = expected ? expected.split("\n").length : 0;
    const lines: string[] = [];
    const channel = Number(/^\d /.exec(step)?.[0] ?? 1);
    try {
      lines.push(...await this.#act(step));
      for (
        let polls = 0;
        this.#client && (polls < 2 || lines.length < count && polls < MAX_POLLS);
        polls++
      ) {
        if (this.#peer.isRabbit || polls > 1) await sleep(this.#peer.isRabbit ? 60 : 5);
        await this.#client.call(1, "exchange.declare", { exchange: "amq.direct", passive: true });
        lines.push(...this.#client.skipped.splice(0).map(describe));
      }
    } catch (error) {
      if (!(error instanceof AmqpError)) throw error;
      lines.push(`error ${REPLY_CODES[error.code]}`);
      if (isChannelError(error) && this.#client) await this.#client.call(channel, "channel.open");
      else this.#disconnect();
    }
    return lines.join("\n");
  }

  #disconnect(): void {
    this.#client?.[Symbol.dispose]();
    this.#client = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disconnect();
    await this.#peer[Symbol.asyncDispose]();
  }
}

recordedCases("AMQP is answered as by RabbitMQ", {
  folder: new URL("./testdata/", import.meta.url),
  async startOurs(): Promise<Session> {
    const clock = new ManualClock();
    const broker = await Broker.start({ port: 0, clock });
    return await new AmqpSession({
      connect: (login) => connect(broker, `amqp://${login}@localhost/v`),
      fetch: (path, init) => broker.fetch(new Request(`http://localhost${path}`, init)),
      wait: (durationMs) => clock.advance(durationMs),
      isRabbit: false,
      [Symbol.asyncDispose]: () => broker[Symbol.asyncDispose](),
    }).start();
  },
  async startIncumbent(_, where): Promise<Session> {
    const started = where === undefined ? await spawnRabbitMq() : undefined;
    const [url, managementUrl] = where?.split(" ") ?? [started!.url, started!.managementUrl];
    return await new AmqpSession({
      connect: (login) => AmqpClient.connect(`${url!.replace("//", `//${login}@`)}/v`),
      fetch: (path, init) => fetch(managementUrl + path, init),
      wait: (durationMs) => sleep(durationMs),
      isRabbit: true,
      [Symbol.asyncDispose]: async () => await started?.[Symbol.asyncDispose](),
    }).start();
  },
});
