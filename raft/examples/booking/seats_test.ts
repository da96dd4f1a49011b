import { assertEquals, assertGreater, assertRejects } from "@std/assert";
import {
  type AppliedCommand,
  simulate,
  SimulationError,
  type SimulationRandom,
} from "../../simulation/mod.ts";
import { type BookingResult, decodeBooking, encodeBooking, Seats } from "./seats.ts";

/** Draws a booking of two seats, or repeats an earlier booking, as a client does after a timeout. */
function command(random: SimulationRandom, number: number): Uint8Array {
  const id = random.chance(0.2) ? random.below(number + 1) : number;
  const seat = id * 37 % 120;
  return encodeBooking({
    bookingId: `b${id}`,
    customer: `c${id}`,
    note: "",
    seats: [seat, seat + 1],
  });
}

/** Each booking that was confirmed still holds all its seats, so no seat was sold twice. */
function invariant(seats: Seats, history: readonly AppliedCommand<BookingResult>[]): boolean {
  return history.filter(({ result }) => result.ok).every(({ command }) => {
    const booking = decodeBooking(command);
    return booking.seats.every((seat) => seats.tickets.get(seat)?.bookingId === booking.bookingId);
  });
}

for (const seed of [1, 2, 3]) {
  Deno.test(`no seat is sold twice through crashes and partitions, with seed ${seed}`, async () => {
    const stateMachine = () => new Seats();
    const { machine, history } = await simulate({ seed, stateMachine, command, invariant });

    assertGreater(machine.tickets.size, 20);
    assertEquals(new Set(history.map(({ result }) => result.ok)), new Set([true, false]));
  });
}

Deno.test("the simulator notices a restore() that forgets the tickets", async () => {
  class Forgetful extends Seats {
    override restore(): void {}
  }
  const run = () => simulate({ seed: 1, stateMachine: () => new Forgetful(), command });
  await assertRejects(run, SimulationError, "do not bring back the state");
});
