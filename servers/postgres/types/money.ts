/** `money`: cents in 64 bits, written as in the locale `C`. */
import { SqlError } from "../sql_error.ts";
import { Decimal } from "./decimal.ts";
import { invalidSyntax } from "./errors.ts";
import * as exact from "./exact.ts";
import { identity } from "./identity.ts";
import { int8 } from "./integer.ts";
import { Scanner } from "./scanner.ts";
import type { Type } from "./type.ts";

export const money: Type<exact.Exact> = {
  ...int8,
  ...identity("money", [790, 791], "N", 8),
  parse(input) {
    const scanner = new Scanner(input);
    const [, digits] = scanner.match(/[\s$]*[-+(]?[\s$]*([\d,]*(?:\.\d*)?)[\s$)+-]*/y)!;
    if (!scanner.done) throw invalidSyntax("money", input);
    const sign = /[-(]/.test(input) ? "-" : "";
    const cents = Decimal.parse(`${sign}0${digits!.replaceAll(",", "")}`)!.round(2).unitsAt(2);
    if (exact.fitsInt64(cents)) return cents;
    throw new SqlError("22003", `value "${input}" is out of range for type money`);
  },
  format: (cents) =>
    (cents < 0 ? "-$" : "$") +
    String(new Decimal(exact.abs(cents), 2)).replace(/\B(?=(?:\d{3})+\.)/g, ","),
};
