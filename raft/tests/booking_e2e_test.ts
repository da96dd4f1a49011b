// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs the example's source as processes.
// GROUNDWORK_BOOKING_MB sets the size of the state, and GROUNDWORK_BOOKING_ROUNDS the number of rounds.
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { eventually, until } from "../../_internal/testing/until.ts";
import { connectBooking } from "../examples/booking/booking_client.ts";
import { Customers, Machines } from "./_test_booking.ts";

const STATE_MB = Number(setting("GROUNDWORK_BOOKING_MB") ?? (IS_SOAK ? 20 : 1));
const ROUNDS = Number(setting("GROUNDWORK_BOOKING_ROUNDS") ?? 1);
const GUIDE = new URL("../../docs/libraries/raft_operations.md", import.meta.url);

/** The seats of one bulk booking, which with their notes are a megabyte of the snapshot. */
const BULK_SEATS = 5_000;
const NOTE = "n".repeat(145);
/** The machines for five members and one more. The guide takes 6 and 7 for itself. */
const MACHINES = [1, 2, 3, 4, 5, 9];

function bulkBooking(number, count = BULK_SEATS) {
  const seats = Array.from({ length: count }, (_, i) => number * BULK_SEATS + i);
  return { bookingId: `bulk ${number}`, customer: "agency", seats, note: NOTE };
}

function commandsUnder(heading) {
  const section = Deno.readTextFileSync(GUIDE).split(`## ${heading}\n`)[1];
  return /```sh ignore\n([^`]*)\n```/.exec(section)[1].split("\n");
}

/** The operator of five members. */
class Operator {
  /** The machine of each member. */
  placement = new Map([1, 2, 3, 4, 5].map((id) => [id, id]));
  #machines;

  constructor(machines) {
    this.#machines = machines;
  }

  get ids() {
    return [...this.placement.keys()];
  }

  #entryOf(id) {
    return `${id}=127.0.0.1:800${this.placement.get(id)}`;
  }

  serve(id, flags = "") {
    const members = this.ids.map((id) => this.#entryOf(id));
    const place = `--data data/${id} --port 400${this.placement.get(id)}`;
    return this.#machines.run(
      `deno task booking serve --id ${id} --members ${members} ${place}${flags} &`,
    );
  }

  status(id) {
    return eventually(() => this.#machines.call(id, "Cluster.status"));
  }

  /** Waits until a member has applied all that is committed. */
  async caughtUp(id) {
    await eventually(() => this.#machines.call(id, "Booking.countSold"));
  }

  /** Runs a command on another member than the one that it is about. */
  #change(command, id) {
    const machine = this.placement.get(this.ids.find((other) => other !== id));
    return this.#machines.run(
      `deno task booking ${command} --server tcp://127.0.0.1:400${machine}`,
    );
  }

  async #join(id) {
    await this.serve(id, " --join");
    await this.#change(`add ${this.#entryOf(id)}`, id);
    assert((await this.status(id)).snapshotIndex > 0, `member ${id} got no snapshot`);
  }

  /** Repeats a booking, which changes nothing, until the log is long enough for every member's snapshot. */
  async causeSnapshots(booking) {
    const { commit } = await this.status(1);
    const isTaken = async () => {
      const statuses = await Promise.all(this.ids.map((id) => this.status(id)));
      return statuses.map(({ snapshotIndex }) => snapshotIndex > commit);
    };

    // A small state waits for 10,000 entries, and a large one for as many bytes as it has.
    const [request, atOnce] = STATE_MB < 10 ? [bulkBooking(0, 1), 250] : [bulkBooking(0), 8];
    while ((await isTaken()).includes(false)) {
      await Promise.all(Array.from({ length: atOnce }, async () => {
        for (let i = 0; i < 2; i++) await eventually(() => booking.book(request));
      }));
    }
  }

  async restartInTurn() {
    for (const id of this.ids) {
      await this.#machines.stop(id, "SIGTERM");
      await this.serve(id);
      await this.caughtUp(id);
    }
  }

  /** Adds a member, and retires the oldest but the first, which then ends by itself. */
  async addMember(id) {
    const taken = [...this.placement.values()];
    this.placement.set(id, MACHINES.find((machine) => !taken.includes(machine)));
    await this.#join(id);

    const retired = this.ids[1];
    await this.#change(`remove ${retired}`, retired);
    await this.#machines.stop(retired);
    this.placement.delete(retired);
    Deno.removeSync(this.#machines.pathOf(`data/${retired}`), { recursive: true });
  }

  async loseDisk(id) {
    await this.#machines.stop(id, "SIGKILL");
    Deno.removeSync(this.#machines.pathOf(`data/${id}`), { recursive: true });
  }

  async replaceLeadersDisk() {
    const id = Number(await until(async () => (await this.status(1)).leader));
    await this.loseDisk(id);
    await this.#change(`remove ${id}`, id);
    await this.#join(id);
  }
}

ifAllowed.test("The booking example survives an operator's day under load, and a lost quorum", async () => {
  await using machines = new Machines();
  const operator = new Operator(machines);
  await Promise.all(operator.ids.map((id) => operator.serve(id)));
  await using client = await connectBooking(MACHINES.map((machine) => machines.urlOf(machine)));
  const { booking } = client;
  for (let i = 0; i < STATE_MB; i++) await eventually(() => booking.book(bulkBooking(i)));

  await using customers = new Customers(booking, STATE_MB * BULK_SEATS, 8);
  const assertSeatsOn = (id) =>
    customers.assertSeats((seats) => eventually(() => machines.call(id, "Booking.tickets", seats)));
  const step = async (name, run) => {
    const [startMs, { answers }] = [performance.now(), customers];
    customers.longestGapMs = 0;
    await run();
    const answersAfter = customers.answers;
    await until(`bookings after ${name}`, () => customers.answers > answersAfter + 20);
    assertEquals([customers.soldTwice, customers.refusedUntried], [[], []], name);

    const seconds = (ms) => (ms / 1000).toFixed(1);
    console.log(
      `${name}: ${seconds(performance.now() - startMs)} s, ${
        customers.answers - answers
      } answers, ` +
        `longest gap ${seconds(customers.longestGapMs)} s, term ${(await operator.status(1)).term}`,
    );
  };

  for (let round = 1; round <= ROUNDS; round++) {
    await step(`${round}. snapshots`, () => operator.causeSnapshots(booking));
    await step(`${round}. rolling restart`, () => operator.restartInTurn());
    await step(`${round}. new member`, () => operator.addMember(10 + round));
    await step(`${round}. lost disk`, () => operator.replaceLeadersDisk());
    for (const id of operator.ids) await assertSeatsOn(id);
  }
  await customers[Symbol.asyncDispose]();
  assertEquals([customers.soldTwice, customers.refusedUntried], [[], []]);
  console.log(`${customers.failures.length} calls failed after a try`, new Set(customers.failures));

  const snapshots = machines.pathOf("data/1/member/snap");
  const sizes = [...Deno.readDirSync(snapshots)].filter(({ name }) => name.endsWith(".snap"))
    .map(({ name }) => Deno.statSync(`${snapshots}/${name}`).size);
  assert(Math.max(...sizes) >= STATE_MB * 1e6, `the snapshots have ${sizes} bytes`);

  // The survivor has every booking, so the recovery must lose none.
  await operator.caughtUp(1);
  for (const id of operator.ids.slice(1)) await operator.loseDisk(id);
  await assertRejects(() => machines.call(1, "Booking.book", bulkBooking(0, 1)));
  await machines.stop(1, "SIGTERM");

  let output = "";
  for (const line of commandsUnder("Recover from a lost quorum")) {
    output += await machines.run(line);
  }
  assertStringIncludes(output, "without this member, are lost");
  assert(Deno.statSync(machines.pathOf("data/1/lost/member/wal")).isDirectory);

  // The new members are a quorum without it.
  await machines.stop(1, "SIGKILL");
  for (const id of [6, 7]) await assertSeatsOn(id);
  const request = { ...bulkBooking(0, 1), bookingId: "late" };
  const result = await eventually(() => machines.call(7, "Booking.book", request));
  assertEquals(result, { ok: false, taken: [0] });
});
