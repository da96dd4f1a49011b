// @ts-nocheck: tests need no type annotations
/** The booking example as processes, and customers who compete for its seats. */
import { assertEquals } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { Random } from "../../_internal/random.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { RpcClient } from "../../rpc/mod.ts";

const pathOf = (relative) => fromFileUrl(new URL(relative, import.meta.url));
const RUN = ["run", "--no-check", "--no-lock", ...STD_FLAGS];
const BOOKING = [
  ...["--allow-net", "--allow-read", "--allow-write"],
  pathOf("../examples/booking/booking.ts"),
];
/** The programs that the guide's commands begin with. */
const PROGRAMS = {
  "deno task booking ": BOOKING,
  "groundwork ": ["-A", pathOf("../../cloud/groundwork.ts")],
};
const REFUSED_UNTRIED = /(?:all endpoints rest after failures|there are no endpoints)$/;
const READ_SEATS = 10_000;

/**
 * Runs command lines as the guide writes them. A machine has a number from 1 to 9, and the ports
 * 800N and 400N, for which free ones stand in.
 */
export class Machines {
  #folder = temporaryFolder();
  #ports = new Map();
  /** The running members, by id. */
  servers = new Map();

  #resolve(text) {
    return text.replace(/\b[48]00\d\b/g, (port) => {
      if (!this.#ports.has(port)) this.#ports.set(port, freePort());
      return this.#ports.get(port);
    });
  }

  urlOf(machine) {
    return this.#resolve(`tcp://127.0.0.1:400${machine}`);
  }

  pathOf(relative) {
    return `${this.#folder.path}/${relative}`;
  }

  /** Returns a command's output. One that ends in `&` is a member, and runs on once it listens. */
  async run(line) {
    const prefix = Object.keys(PROGRAMS).find((prefix) => line.startsWith(prefix));
    const words = this.#resolve(line.slice(prefix.length)).split(" ");
    const isServer = words.at(-1) === "&";
    const child = new Deno.Command(Deno.execPath(), {
      args: [...RUN, ...PROGRAMS[prefix], ...isServer ? words.slice(0, -1) : words],
      cwd: this.#folder.path,
      stdout: "piped",
      stderr: "piped",
    }).spawn();

    const process = { child, line, output: "", code: undefined };
    const read = async (stream) => {
      for await (const bytes of stream) process.output += new TextDecoder().decode(bytes);
    };
    process.ended = Promise.all([child.status, read(child.stdout), read(child.stderr)])
      .then(([{ code }]) => process.code = code);

    if (isServer) {
      this.servers.set(Number(words[words.indexOf("--id") + 1]), process);
      await until(line, () => process.output.includes("Listening") || process.code !== undefined);
      process.url = /tcp:\S+/.exec(process.output)?.[0];
    } else await process.ended;
    assertEquals(process.code, isServer ? undefined : 0, `${line}\n${process.output}`);
    return process.output;
  }

  /** Ends a member by a signal, or waits until it ends by itself. Only a killed one may fail. */
  async stop(id, signal) {
    const process = this.servers.get(id);
    if (signal !== undefined) {
      assertEquals(process.code, undefined, `member ${id} has ended: ${process.output}`);
      process.child.kill(signal);
    }
    await until(`member ${id} ends`, () => process.code !== undefined);
    this.servers.delete(id);
    if (signal !== "SIGKILL") assertEquals(process.code, 0, `member ${id}: ${process.output}`);
  }

  /** Calls one member, without a retry on any other. */
  async call(id, method, ...args) {
    await using client = await RpcClient.connect(this.servers.get(id).url, {
      connectTimeoutMs: 120_000,
    });
    return await client.call(method, args);
  }

  async [Symbol.asyncDispose]() {
    for (const { child, code, ended } of this.servers.values()) {
      if (code === undefined) child.kill("SIGKILL");
      await ended;
    }
    this.#folder[Symbol.dispose]();
  }
}

/** Customers who book without a rest, and remember what they were told. */
export class Customers {
  /** The booking that was told that it has each seat. */
  holders = new Map();
  soldTwice = [];
  /** The messages of the calls that failed. Each was repeated until it had an answer. */
  failures = [];
  answers = 0;
  /** The longest time in which nobody had an answer. */
  longestGapMs = 0;
  #answeredAtMs = performance.now();
  #random = new Random(1);
  #isStopped = false;
  #running;

  constructor(booking, firstSeat, count) {
    this.#running = Array.from({ length: count }, (_, i) => this.#shop(booking, firstSeat, i));
  }

  get refusedUntried() {
    return this.failures.filter((message) => REFUSED_UNTRIED.test(message));
  }

  async #shop(booking, firstSeat, customer) {
    for (let number = 0; !this.#isStopped; number++) {
      // All aim at the same few seats, so about half of the bookings are refused.
      const seat = firstSeat + (this.answers >> 1) + this.#random.below(8);
      const bookingId = `${customer}.${number}`;
      const request = { bookingId, customer: `${customer}`, seats: [seat], note: "" };

      let result;
      while (result === undefined && !this.#isStopped) {
        result = await booking.book(request).catch((error) =>
          void this.failures.push(error.message)
        );
        if (result !== undefined) this.#record(result, seat, bookingId);
        await sleep(20);
      }
    }
  }

  #record({ ok }, seat, bookingId) {
    this.answers++;
    this.longestGapMs = Math.max(this.longestGapMs, performance.now() - this.#answeredAtMs);
    this.#answeredAtMs = performance.now();
    if (!ok) return;

    if (this.holders.has(seat)) this.soldTwice.push(seat);
    this.holders.set(seat, bookingId);
  }

  /** Asserts that a member has every seat that was sold, with its buyer. */
  async assertSeats(ticketsOf) {
    const sold = [...this.holders];
    for (let at = 0; at < sold.length; at += READ_SEATS) {
      const part = sold.slice(at, at + READ_SEATS);
      const tickets = await ticketsOf(part.map(([seat]) => seat));
      assertEquals(part.filter(([, bookingId], i) => tickets[i]?.bookingId !== bookingId), []);
    }
  }

  async [Symbol.asyncDispose]() {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }
}
