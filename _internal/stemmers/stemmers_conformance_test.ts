import { assertEquals } from "@std/assert";
import { SUITES } from "../testing/suites.ts";

const WORD_COUNTS = {
  armenian: 101780,
  basque: 21386,
  catalan: 48897,
  danish: 23830,
  dutch: 45669,
  english: 29417,
  estonian: 57861,
  finnish: 49962,
  french: 20805,
  german: 35033,
  hungarian: 30000,
  irish: 186280,
  italian: 35495,
  lithuanian: 86105,
  norwegian: 20628,
  porter: 30428,
  portuguese: 32016,
  romanian: 26752,
  russian: 49785,
  spanish: 28390,
  swedish: 30623,
  turkish: 96325,
};

function readLines(language: string, file: string): Promise<string[] | undefined> {
  return Deno.readTextFile(`${SUITES}/search/snowball/${language}/${file}`)
    .then((text) => text.split("\n").slice(0, -1), () => undefined);
}

for (const [language, count] of Object.entries(WORD_COUNTS)) {
  const words = await readLines(language, "voc.txt");
  const reason = words ? "" : " (ignored: the suite search/snowball is absent)";
  Deno.test(
    `the ${language} stemmer gives Snowball's ${count} stems${reason}`,
    { ignore: !words },
    async () => {
      const { stem } = await import(`./${language}.ts`);
      const stems = (await readLines(language, "output.txt"))!;
      const wrong = words!.flatMap((word, line) =>
        stem(word) === stems[line] ? [] : `${word}: ${stem(word)} instead of ${stems[line]}`
      );
      assertEquals(wrong.slice(0, 20), []);
      assertEquals(words!.length, count);
    },
  );
}
