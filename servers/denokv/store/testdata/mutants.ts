/** Planted bugs of the sharded store. */
import type { Mutant } from "../../../../raft/testdata/plant_bug.ts";

export const MUTANTS: Mutant[] = [
  {
    name: "responses leave before the fsync",
    file: "../servers/multi_raft/multi_raft.ts",
    from: "group.unsyncedWrites++;\n      this.#unsynced.push([group, responses]);",
    to: "this.#respond(group, responses);",
  },
  {
    name: "the log forgets entries before their rows are durable",
    file: "../servers/multi_raft/multi_raft.ts",
    from: "await this.#application.sync();",
    to: "await undefined;",
  },
  {
    name: "a deposed leader serves reads",
    file: "../servers/denokv/store/_region_service.ts",
    from: "await group.read();",
    to: "",
  },
  {
    name: "a read overtakes a write with an earlier stamp",
    file: "../servers/denokv/store/_region_service.ts",
    from: "if (settled !== undefined && !await settled) throw notLeader(group.leader);",
    to: "",
  },
  {
    name: "a follower serves a stale read before it has caught up",
    file: "../servers/denokv/store/_region_service.ts",
    from: "await group.reach(new Reader(answer).varint());",
    to: "",
  },
  {
    name: "a split leaves old routes valid",
    file: "../servers/denokv/store/_region.ts",
    from: "if (version < this.descriptor.version) return staleRoute();",
    to: "",
  },
  {
    name: "a new scheduler trusts its own clock",
    file: "../servers/denokv/store/_oracle.ts",
    from: "this.#last = reservation.until;",
    to: "this.#last = 0;",
  },
];
