import { assertEquals, assertGreater } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

function drawTimestamp(random: (limit: number) => number): string {
  const two = (bound: number) => String(random(bound)).padStart(2, "0");
  const pick = (...options: string[]) => options[random(options.length)];

  return `${1000 + random(9000)}-${two(14)}-${two(33)}` +
    `${pick(" ", "T")}${two(25)}:${two(61)}:${two(61)}` +
    pick("", `.${random(1000)}`, `.0${random(1_000_000)}`) +
    pick("", "Z", `+${two(17)}`, `-${two(17)}:${two(61)}`);
}

Deno.test("ISO timestamps are read as the general parser reads them (seeded)", async () => {
  await using db = await Engine.open();
  await db.query("set timezone = 'Europe/Berlin'");
  const read = (text: string) =>
    valuesOf(db, "select $1::text::timestamptz::text, $1::timestamp::text", text).catch((
      { code },
    ) => code);

  let valid = 0;
  for (const seed of drawSeeds([7])) {
    const random = randomIntegers(seed);
    for (let i = 0; i < 300; i++) {
      const text = drawTimestamp(random);
      const found = await read(text);
      // A leading space leads to the general parser.
      assertEquals(found, await read(` ${text}`), text);
      if (Array.isArray(found)) valid++;
    }
  }
  assertGreater(valid, 100);
});
