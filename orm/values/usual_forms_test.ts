/** Values in their usual form skip the general code. Another spelling must give the same. */
import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { postgresDialect } from "../postgres/postgres_dialect.ts";
import { roundDecimal, writeDecimal } from "../base/decimal.ts";
import { check, fitDecimal } from "./encode.ts";

function outcomeOf(call: () => unknown): unknown {
  try {
    return call();
  } catch (error) {
    return (error as { code: string }).code;
  }
}

Deno.test("a time in UTC is read as its spelling with a `T` is (seeded)", () => {
  for (const seed of drawSeeds(3_000)) {
    const below = randomIntegers(seed);
    const digits = (limit: number, width = 2) => String(below(limit)).padStart(width, "0");
    const day = `${digits([120, 10_000][below(2)]!, 4)}-${digits(14)}-${digits(33)}`;
    const fraction = `.${digits(1e6, 6)}`.slice(0, below(8));
    const clock = `${digits(25)}:${digits(61)}:${digits(61)}${fraction}`;
    const zone = ["+00", "+00", "", "+02", "-00:30"][below(5)];

    const read = (separator: string) =>
      outcomeOf(() => postgresDialect.decode("timestamp", day + separator + clock + zone));
    assertEquals(read(" "), read("T"), `seed ${seed}`);
  }
});

Deno.test("a decimal is written, rounded and measured as its longer spellings are (seeded)", () => {
  for (const seed of drawSeeds(3_000)) {
    const below = randomIntegers(seed);
    const digits = () => Array.from({ length: below(4) }, () => "00159"[below(5)]).join("");
    const text = `${["", "-"][below(2)]}${digits()}${["", "."][below(2)]}${digits()}`;
    const written = writeDecimal(text);
    assertEquals(written, writeDecimal(`${text}e0`), `seed ${seed}`);
    if (written === undefined) continue;

    const scale = below(4);
    const rounded = roundDecimal(written, scale);
    const longer = `${written}${written.includes(".") ? "" : "."}0000`;
    assertEquals(rounded, roundDecimal(longer, scale), `seed ${seed}`);

    const wholeDigits = below(4);
    const fits = Math.abs(Number(rounded)) < 10 ** wholeDigits;
    const fitted = outcomeOf(() => fitDecimal(text, wholeDigits + scale, scale));
    assertEquals(fitted, fits ? rounded : "bad_value", `seed ${seed}`);
  }
});

Deno.test("a UUID has one form", () => {
  const uuid = "0123abcd-4567-89ef-0123-456789abcdef";
  const spellings = [uuid, uuid.toUpperCase(), `{${uuid}}`, uuid.replaceAll("-", "")];
  assertEquals(spellings.map((text) => check("uuid", text)), [uuid, uuid, uuid, uuid]);
  assertEquals(outcomeOf(() => check("uuid", `${uuid}\n`)), "bad_value");
});
