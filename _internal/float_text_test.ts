import { assertEquals } from "@std/assert";
import { printExponent, printFixed, printGeneral, shortestFloat32 } from "./float_text.ts";

Deno.test("`printFixed()` rounds ties to even and writes every digit", () => {
  assertEquals([0.5, 1.5, 2.5, -0].map((it) => printFixed(it, 0)), ["0", "2", "2", "-0"]);
  assertEquals([0.125, 0.375, 1.005].map((it) => printFixed(it, 2)), ["0.12", "0.38", "1.00"]);
  assertEquals(printFixed(1e23, 1), "99999999999999991611392.0");
  assertEquals(printFixed(0.5, 120), "0.5".padEnd(122, "0"));
});

Deno.test("`printExponent()` rounds ties to even and writes two digits of an exponent", () => {
  assertEquals([25, 35, 9.5, 0].map((it) => printExponent(it, 0)), [
    "2e+01",
    "4e+01",
    "1e+01",
    "0e+00",
  ]);
  assertEquals(printExponent(1e23, 17), "9.99999999999999916e+22");
  assertEquals(printExponent(-1.5e-100), "-1.5e-100");
});

Deno.test("`printGeneral()` drops the zeros of a fraction only", () => {
  assertEquals([100, 1.5e10, 1e-5, 100000.5].map((it) => printGeneral(it, 6)), [
    "100",
    "1.5e+10",
    "1e-05",
    "100000",
  ]);
  assertEquals(printGeneral(1.5, 4, true), "1.500");
});

Deno.test("`shortestFloat32()` drops the digits that 32 bits do not have", () => {
  assertEquals([Math.fround(0.1), Infinity, NaN].map(shortestFloat32), [0.1, Infinity, NaN]);
});
