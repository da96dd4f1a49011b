import { assertEquals } from "@std/assert";
import { stem } from "./turkish.ts";

Deno.test("the Turkish stemmer reads chains of suffixes, and respects harmony and joining letters", () => {
  const stems = {
    evimden: "ev",
    doktormuşsunuz: "doktor",
    kalelerimizdekilerden: "kale",
    çocuğuymuşumcasına: "çocuk",
    kedileriyle: "kedi",
    kitabımızdı: "kitap",
    kürdan: "kürda",
    ev: "ev",
  };

  assertEquals(Object.keys(stems).map(stem), Object.values(stems));
});

Deno.test("the Turkish stemmer takes nothing out of the middle of a word", () => {
  assertEquals(stem("karşısındakine"), "karşıs");
});
