/**
 * A Nepali stemmer that removes a postposition, and then any number of inflections. The stemmer of Shrestha, Bartunov and
 * Dhakal has no published description, so the lists are what PostgreSQL's `nepali_stem` was seen to remove.
 */
import { suffixes, Word } from "./word.ts";

const POSTPOSITIONS = suffixes({
  plain: "मा मै ले रत लाइ लाई सँग संग सँगै पछि माथि मार्फत द्वारा",
  // After an `e`, these belong to a participle.
  genitive: "का कि की कै को",
});
const INFLECTIONS = suffixes({
  any: `छ इछ एछ िछ ेछ नेछ हुनेछ इन्छ िन्छ हुन्छ छु एछु ेछु नेछु छे छौ इछौ एछौ िछौ ेछौ नेछौ छन् इछन् एछन् िछन् ेछन्
    नेछन् छस् इछस् एछस् िछस् ेछस् नेछस् छिन् छेस् छ्यौ थी थे थिए थिन् थियो थियौ थिस् थिइस् थ्यो थ्यौ दा इदा िदा दी दै
    इदै िदै दो इदो िदो दियो नु ने यो इयो ियो यौ भयो इस् िस् होस् लान् पर् हरु हरू देखि देखी माथि एका इएका िएका ेका नेका
    एकी इएकी िएकी ेकी एकै ेकै नेकै एको इएको िएको ेको नेको`,
});
/** The nasal sign of the first person. */
const NASAL = /(?<=यौ|छौ|नौ|थे)[ँं]$|(?<=त्र)ै$/;

/** Returns the stem of a word. */
export function stem(text: string): string {
  const word = new Word(text, "");
  const kind = word.find(POSTPOSITIONS);
  if (kind === "plain" || kind && !word.follows("एे")) word.cut();

  do word.text = word.text.replace(NASAL, ""); while (word.find(INFLECTIONS) && word.cut());
  return word.text;
}
