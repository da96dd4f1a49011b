import { assertEquals } from "@std/assert";
import { Disputes } from "./_disputes.ts";
import { Roster } from "./roster.ts";

/** A roster that knows members 2 and 3 by these directories. */
function rosterWith(second: bigint, third: bigint): Roster {
  const roster = new Roster();
  roster.seat(2n).directory = second;
  roster.seat(3n).directory = third;
  return roster;
}

const FOREIGN = rosterWith(20n, 30n);

/** Records messages as `[sender, tick]`, and returns the party of the last sender within 30 ticks. */
function partyAfter(messages: [bigint, number][], rosterOfThird = FOREIGN): bigint[] {
  const disputes = new Disputes();
  for (const [id, tick] of messages) {
    disputes.record(id, id === 3n ? rosterOfThird : FOREIGN, "foreign", tick);
  }
  const [id, tick] = messages.at(-1)!;
  return disputes.partyOf(id, tick - 30);
}

Deno.test("Disputes counts members that run together", () => {
  assertEquals(partyAfter([[2n, 0], [3n, 1], [2n, 5], [3n, 6]]), [2n, 3n]);
});

Deno.test("Disputes does not count a member that has fallen silent", () => {
  assertEquals(partyAfter([[2n, 0], [3n, 1], [2n, 5], [3n, 3000]]), [3n]);
});

Deno.test("Disputes does not count a member that was last heard before the next appeared", () => {
  assertEquals(partyAfter([[2n, 0], [2n, 5], [3n, 6], [3n, 7]]), [3n]);
});

Deno.test("Disputes does not add up the members of different clusters", () => {
  assertEquals(partyAfter([[2n, 0], [3n, 1], [2n, 5], [3n, 6]], rosterWith(21n, 31n)), [3n]);
});
