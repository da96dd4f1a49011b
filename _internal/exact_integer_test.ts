import { assertEquals } from "@std/assert";
import { parseJson } from "./exact_integer.ts";

Deno.test("`parseJson()` finds a long integer at every offset, also after shorter runs of digits", () => {
  for (let blanks = 0; blanks <= 32; blanks++) {
    for (let digits = 1; digits <= 15; digits++) {
      const short = "7".repeat(digits);
      const text = `${" ".repeat(blanks)}[${short},9007199254740993]`;
      assertEquals(parseJson(text), [Number(short), 9007199254740993n], text);
    }
    assertEquals(parseJson(`${" ".repeat(blanks)}9007199254740993`), 9007199254740993n);
  }
});
