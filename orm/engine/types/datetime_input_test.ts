import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

Deno.test("ISO timestamps are read as the general parser reads them", async () => {
  await using db = await Engine.open();
  await db.query("set timezone = 'Europe/Berlin'");
  const random = randomIntegers(7), two = (bound: number) => String(random(bound)).padStart(2, "0");
  const pick = (...options: string[]) => options[random(options.length)];
  const read = (text: string) =>
    valuesOf(db, "select $1::text::timestamptz::text, $1::timestamp::text", text).catch((
      { code },
    ) => code);
  for (let i = 0; i < 300; i++) {
    const text =
      `${1000 + random(9000)}-${two(14)}-${two(33)}${pick(" ", "T")}${two(25)}:${two(61)}:${
        two(61)
      }` +
      pick("", `.${random(1000)}`, `.0${random(1_000_000)}`) +
      pick("", "Z", `+${two(17)}`, `-${two(17)}:${two(61)}`);
    // A leading space leads to the general parser.
    assertEquals(await read(text), await read(` ${text}`), text);
  }
});
