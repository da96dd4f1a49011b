import { assert, assertEquals, assertGreater } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { seeded } from "../_test_helpers.ts";
import { ASSIGNORS, type Subscriber } from "./_assignors.ts";

const TOPICS = [7, 3, 12].map((partitions, i) => ({
  name: `t${i}`,
  id: `${i}`,
  partitions,
  configs: {},
}));

Deno.test("each assignor gives every partition to one of its subscribers (seeded)", () => {
  let assigned = 0;
  for (const seed of drawSeeds(200, { first: 0 })) {
    const random = seeded(seed);
    const members = Array.from({ length: 1 + random(6) }, () => (
      { topics: TOPICS.filter(() => random(3) > 0), target: new Set([`${random(3)} ${random(3)}`]) }
    ));
    const wanted = TOPICS.filter((topic) => members.some(({ topics }) => topics.includes(topic)))
      .flatMap(({ id, partitions }) => Array.from({ length: partitions }, (_, n) => `${id} ${n}`));
    for (const [name, assign] of ASSIGNORS) {
      const shares = assign(members).map((share) => [...share]);
      assertEquals(shares.flat().sort(), wanted.sort(), `${name}, seed ${seed}`);
      assigned += wanted.length;
      const isOwn = (place: string, number: number) =>
        members[number]!.topics.some(({ id }) => place.startsWith(`${id} `));
      assert(
        shares.every((share, number) => share.every((place) => isOwn(place, number))),
        `seed ${seed}`,
      );
    }
  }
  if (IS_SHORT_FORM) assertGreater(assigned, 200);
});

Deno.test("the uniform assignor moves only what a new member needs", () => {
  let members: Subscriber[] = [];
  for (let count = 1; count <= 8; count++) {
    const shares = ASSIGNORS.get("uniform")!([...members, { topics: TOPICS, target: new Set() }]);
    const sizes = shares.map(({ size }) => size);
    assert(Math.max(...sizes) - Math.min(...sizes) <= 1, `${sizes}`);
    const moved = members.flatMap(({ target }, number) =>
      [...shares[number]!].filter((place) => !target.has(place))
    );
    assertEquals(moved, [], `with ${count} members`);
    members = shares.map((target) => ({ topics: TOPICS, target }));
  }
});
