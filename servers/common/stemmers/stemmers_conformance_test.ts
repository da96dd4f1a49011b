// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { SUITES } from "../../../_internal/testing/suites.ts";

/** By the folder of each vocabulary. */
const WORD_COUNTS = {
  english: 29417,
  french: 20805,
  german: 35033,
  porter: 30428,
  portuguese: 32016,
  russian: 49785,
  spanish: 28390,
  swedish: 30623,
  "2024/armenian": 101780,
  "2024/basque": 21386,
  "2024/catalan": 48897,
  "2024/danish": 23830,
  "2024/dutch": 45669,
  "2024/estonian": 57861,
  "2024/finnish": 49962,
  "2024/hungarian": 30000,
  "2024/irish": 186280,
  "2024/italian": 35495,
  "2024/kraaij_pohlmann": 45669,
  "2024/lithuanian": 86105,
  "2024/lovins": 42603,
  "2024/norwegian": 20628,
  "2024/romanian": 26752,
  "2024/turkish": 96325,
};

/**
 * Snowball takes suffixes out of the middle of these Turkish words, and leaves `insanlarne`, `karşısne`
 * and `muğla'ne`. No path through the state machines does that.
 */
const OUR_STEMS = {
  "2024/turkish": new Map([
    ["insanlarınkine", "insa"],
    ["karşısındakine", "karşıs"],
    ["muğla'dakine", "muğla'"],
  ]),
};

function readLines(folder: string, file: string): Promise<string[] | undefined> {
  return Deno.readTextFile(`${SUITES}/search/snowball/${folder}/${file}`)
    .then((text) => text.split("\n").slice(0, -1), () => undefined);
}

for (const [folder, count] of Object.entries(WORD_COUNTS)) {
  const language = folder.split("/").at(-1);
  const words = await readLines(folder, "voc.txt");
  const reason = words ? "" : ` (ignored: search/snowball/${folder} is absent)`;
  Deno.test(
    `the ${language} stemmer agrees with Snowball's vocabulary of ${count} words${reason}`,
    { ignore: !words },
    async () => {
      const { stem } = await import(`./${language}.ts`);
      const stems = (await readLines(folder, "output.txt"))!
        .map((theirs, line) => OUR_STEMS[folder]?.get(words![line]) ?? theirs);
      const wrong = words!.flatMap((word, line) =>
        stem(word) === stems[line] ? [] : `${word}: ${stem(word)} instead of ${stems[line]}`
      );
      assertEquals(wrong.slice(0, 20), []);
      assertEquals(words!.length, count);
    },
  );
}
