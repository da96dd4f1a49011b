// @ts-nocheck: tests need no type annotations
/** Data for the tests. */
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { MlError } from "./mod.ts";
import { Random } from "./random.ts";

/** A header and rows of customers; those on the basic plan with high charges tend to leave. */
export function customers(count = 200) {
  const random = new Random(3);
  const rows = Array.from({ length: count }, (_, row) => {
    const plan = ["basic", "plus", "café"][Math.floor(random.next() * 3)];
    const charge = 500 + random.next() * 1_500, months = Math.floor(random.next() * 60);
    const risk = (plan === "basic" ? 3 : -1) + (charge - 1_250) / 150 + random.normal();
    const since = `2023-0${1 + row % 9}-1${row % 10}`;
    const known = row % 11 === 0 ? "" : `${months}`;
    return [`C${row}`, plan, charge.toFixed(2), known, since, risk > 0 ? "yes" : "no"];
  });
  return [["id", "plan", "charge", "months", "since", "churned"], ...rows];
}

export const csvOf = (rows, delimiter = ",") =>
  rows.map((row) => `${row.join(delimiter)}\n`).join("");

function check(error, code, parts) {
  assertEquals(error.code, code, error.message);
  for (const part of parts) assertStringIncludes(error.message, part);
  return error;
}

export const assertFails = (run, code, ...parts) => check(assertThrows(run, MlError), code, parts);
export const assertFailsLater = async (run, code, ...parts) =>
  check(await assertRejects(run, MlError), code, parts);
