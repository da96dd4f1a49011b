/** The Russian stemmer, as snowballstem.org describes it. */
import { type Suffixes, suffixes, Word } from "./word.ts";

// The endings of the group `afterA` count only after а or я.
const GERUND = suffixes({ afterA: "в вши вшись", plain: "ив ивши ившись ыв ывши ывшись" });
const ADJECTIVE = suffixes({
  plain: "ее ие ые ое ими ыми ей ий ый ой ем им ым ом его ого ему ому их ых ую юю ая яя ою ею",
});
const PARTICIPLE = suffixes({ afterA: "ем нн вш ющ щ", plain: "ивш ывш ующ" });
const REFLEXIVE = suffixes({ plain: "ся сь" });
const VERB = suffixes({
  afterA: "ла на ете йте ли й л ем н ло но ет ют ны ть ешь нно",
  plain:
    `ила ыла ена ейте уйте ите или ыли ей уй ил ыл им ым ен ило ыло ено ят ует уют ит ыт ены ить
    ыть ишь ую ю`,
});
const NOUN = suffixes({
  plain:
    `а ев ов ие ье е иями ями ами еи ии и ией ей ой ий й иям ям ием ем ам ом о у ах иях ях ы ь ию
    ью ю ия ья я`,
});

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text.replaceAll("ё", "е"), "аеиоуыэюя");
  const rv = word.after(true, 0);
  const r2 = word.region(word.region());
  const remove = (endings: Suffixes<string>) => {
    const group = word.find(endings, rv);
    return (group === "plain" || (group === "afterA" && word.follows("ая", rv))) && word.cut();
  };
  if (!remove(GERUND)) {
    remove(REFLEXIVE);
    if (remove(ADJECTIVE)) remove(PARTICIPLE);
    else if (!remove(VERB)) remove(NOUN);
  }
  word.remove("и", rv);
  word.remove("ость", r2) || word.remove("ост", r2);
  const wasSuperlative = word.remove("ейше", rv) || word.remove("ейш", rv);
  if (!word.remove("нн", rv, "н") && !wasSuperlative) word.remove("ь", rv);
  return word.text;
}
