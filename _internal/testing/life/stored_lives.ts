/** The folders in which releases have left a store after a random life, each with its listing. */
import { assertEquals } from "@std/assert";
import {
  checkFixtures,
  factsOf,
  type Fixtures,
  newFixture,
  packFolder,
  saveFixture,
  unpackFixture,
} from "../store/fixtures.ts";
import { Life } from "./life.ts";
import type { LifeSubject, Listing } from "./subject.ts";

/** What a fixture knows about its folder. */
interface Facts {
  /** It decides the store's settings. */
  seed: number;
  nowMs: number;
  listing: Record<string, string>;
}

function plain(listing: Listing): Facts["listing"] {
  return Object.fromEntries([...listing].map(([key, value]) => [key, String(value)]));
}

/** Saves the folder of a closed store, and what the store has listed. */
export function saveLife<Store, Model>(
  fixtures: Fixtures,
  life: Life<Store, Model>,
  { listing, ending }: { listing: Listing; ending: string },
): void {
  const facts: Facts = { seed: life.seed, nowMs: life.clock.now(), listing: plain(listing) };
  saveFixture(newFixture(fixtures, ending), packFolder(life.folder), facts);
}

/** Opens each fixture at the time at which it was written, and compares its whole listing. */
export function checkStoredLives<Store, Model>(
  subject: LifeSubject<Store, Model>,
  fixtures: Fixtures,
): Promise<void> {
  return checkFixtures(fixtures, async (fixture) => {
    const { seed, nowMs, listing } = factsOf<Facts>(fixture);
    using life = new Life<Store, Model>(seed);
    life.isFixture = true;
    life.model = await subject.begin(life);
    await life.clock.advance(nowMs - life.clock.now());
    unpackFixture(fixture, life.folder);

    // The first start may convert the folder.
    for (const start of ["first", "second"]) {
      await using store = await subject.open(life);
      assertEquals(plain(await subject.list(store, life)), listing, `At the ${start} start`);
    }
  });
}
