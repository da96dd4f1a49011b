// @ts-nocheck: tests need no type annotations
/**
 * The listing is what the aggregator has received. That is kept in the observed folder, so that a
 * crash takes it back to the same instant as the agent. The application's log files lie outside.
 */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { RealFileSystem } from "../../../../_internal/disk/file_system.ts";
import { isJson } from "../../../../_internal/is_json.ts";
import { lifeContract } from "../../../../_internal/testing/life_contract.ts";
import { HEADERS } from "../../protocol.ts";
import { setUp } from "../_test_rig.ts";
import { LogAgent } from "../log_agent.ts";

const files = new RealFileSystem();

const logPath = ({ folder }, suffix = "") => `${folder}.logs/app.log${suffix}`;
const receivedPath = ({ folder }) => `${folder}/received`;

function appendDurably(path, text) {
  const file = files.openToAppend(path);
  file.append(Buffer.from(text));
  file.sync();
  file.close();
}

/** An agent and its aggregator. */
class Shipper {
  isAway = false;
  agent;
  #life;
  #rig = setUp();

  constructor(life) {
    this.#life = life;
    this.#rig.before = (values) => {
      if (this.isAway) return new Response("down", { status: 503 });

      const batch = [this.#rig.requests.at(-1).get(HEADERS.batch), values.map(({ line }) => line)];
      if (!life.workload) appendDurably(receivedPath(life), `\n${JSON.stringify(batch)}`);
      return new Response(null, { status: 204 });
    };
  }

  /** Starts the agent anew, and waits until it has read this text from standard input. */
  async start(input = "") {
    await this.agent?.close();
    const read = Promise.withResolvers();
    const stdin = ReadableStream.from((function* () {
      yield Buffer.from(input);
      read.resolve();
    })());

    const config = {
      state_dir: `${this.#life.folder}/agent`,
      sources: [{ stdin: "lines" }, logPath(this.#life)],
      aggregators: [{ url: this.#rig.url, id: "main" }],
      limits: { poll_interval: "2ms", max_backoff: "5ms" },
    };
    this.agent = await LogAgent.start({ config, stdin, clock: this.#life.clock, log() {} });
    await read.promise;
    return this;
  }

  flush() {
    this.isAway = false;
    return this.agent.flush();
  }

  async [Symbol.asyncDispose]() {
    await this.agent.close();
    await this.#rig[Symbol.asyncDispose]();
  }
}

function addLine(life) {
  const line = life.text(40);
  life.model.lines.push(line);
  life.note(`  ${line}`);
  return `${line}\n`;
}

function rotate(life, move) {
  const { model } = life;
  if (model.isRotationPending) return;

  // What the agent has not sent must stay on disk.
  model.isRotationPending = true;
  fs.rmSync(logPath(life, ".1"), { force: true });
  move(logPath(life), logPath(life, ".1"));
  fs.writeFileSync(logPath(life), addLine(life));
}

lifeContract({
  name: "`LogAgent`",
  fixtures: { folder: new URL("../../testdata/lives/agent/", import.meta.url), format: 1 },
  jumpMs: 60_000,
  restarts: 15,
  operationsPerRun: 8,
  notApplicable: { backup: "its state is its place in files that have moved on since" },
  begin(life) {
    fs.mkdirSync(`${life.folder}.logs`);
    fs.writeFileSync(logPath(life), "");
    fs.writeFileSync(receivedPath(life), "");
    files.syncDirectory(life.folder);
    return { lines: [], isRotationPending: false };
  },
  open: (life) => new Shipper(life).start(),

  weights: { "append": 4, "flush": 2 },
  operations: {
    "append": (_shipper, life) => fs.appendFileSync(logPath(life), addLine(life)),
    "rotate by renaming": (_shipper, life) => rotate(life, fs.renameSync),
    "rotate by copying": (_shipper, life) => rotate(life, fs.copyFileSync),
    async "pipe"(shipper, life) {
      await shipper.start(addLine(life));
      // Standard input has no acknowledgement. Closing makes its lines durable.
      await shipper.start();
    },
    "outage"(shipper) {
      shipper.isAway = true;
    },
    async "flush"(shipper, { model }) {
      await shipper.flush();
      model.isRotationPending = false;
    },
  },

  async list(shipper, life) {
    await shipper.flush();
    const records = fs.readFileSync(receivedPath(life), "utf8").split("\n").filter(isJson);
    const batches = new Map(records.map((record) => JSON.parse(record)));

    const counts = new Map();
    for (const line of [...batches.values()].flat()) counts.set(line, (counts.get(line) ?? 0) + 1);
    return counts;
  },
  expected: ({ lines }) => new Map(lines.map((line) => [line, 1])),

  work: { "rewritten journal": /^rename .*state$/, "trimmed spool": /^remove .*spool-/ },
  settle: (shipper) => shipper.flush(),
  rounds: 12,
  steady: {
    async "rotations and piped lines"(shipper, life) {
      life.model.isRotationPending = false;
      rotate(life, fs.renameSync);
      await shipper.start(`${life.text(5_000)}\n`);
    },
  },
});
