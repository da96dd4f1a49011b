/** A Basque stemmer, on the suffix lists that Mikel Otxandorena contributed to Snowball. */
import { applyStep, type Rule, step } from "./rules.ts";
import { Word } from "./word.ts";

const VERBS = step<Rule>([
  {
    region: "rv",
    suffixes: `ago aldatu aldi aldia an arazi ari atu atze bera bide bidea dako du dura ean era
      errez erreza eta etan etari ez eza ezin ezina gai gaia gailu gailua gaitz gaitza
      gale galea go gune gunea gura ide idea ka kaitz kaitza kan kari karia karri karria
      kera keta ki kide kidea kin kina kizun kizuna kor korra kuna kunde kundea kune kunea
      kuntza kura la lari le men mena or orra pen pena pera pide pidea rean rekin taile
      tailea taldi taldia tarazi tari tatu tezin tezina tio tu tun tuna tura tzaga tzaile
      tzailea tzaka tzake tzat tze tzeke tzez`,
  },
  { region: "r2", suffixes: "garri garria tza" },
  { replacement: "atseden", suffixes: "atseden" },
  { replacement: "arabera", suffixes: "arabera" },
  { replacement: "baditu", suffixes: "baditu" },
]);
const NOUNS = step<Rule>([
  {
    region: "rv",
    suffixes: `ada ail aizun ak alde aldea aldi aldia anda anga antza ar ara ari aria aro aroa arte
      artea asi asia asun asuna aurre aurrea behar bera bizia burua dar dara degi degia
      denda di du dua dun duna duri duria duru durua egi egia ek eko eme emea ena enea
      eria ero eroa eroz eroza estu estua eta etako etan etara etxe etxea ez eza ezia ga
      gabe gabea gai gaia garna garren garrena ge gei geia gela gerren gerrena gibel
      gibela gile gilea gintza gintzo gintzu giro go goi gune gunea handi handia ka kabe
      kabea kada kail kaila kalde kaldea kan kana kari karia kera keria ket keta ki kia
      kide kin kina kintza kirri kirria ko koa koi koia koitz koitza kondo kondoa kor
      korra kote kotea kume kumea kuntza lari laria larri larria leku lekua liar liara
      mendi mendia mendu mendua mentu mentua min mina na nahi nahia ne nea ngo ngoa no noa
      ohi ohia oi oia ola ondo ondoa ontzi ontzia orde ordea ordu ordua oro oroa os osa
      oso osoa oste ostea pe pea pera ra ro sa ska skila sko sta ta tako takoa talde
      taldea taldi taldia tan tar tara tari taria tarik tariko taro taroa tasun tasuna te
      tea tegi tegia teria ti tia tiar tiara tila to toa toki tokia tra tsu tsua tto ttoa
      tu tua tuko txo txoa txu txua tz tzain tzaina tzale tzalea tzar tzara tzarra tzo
      tzoa tzu tzua una une unea urren urrena xka z za zain zaina zale zalea zaro zaroa
      zino zinoa zio zioa zione zionea zka zko zkoa zp zto ztoa zu zua ñi ño ñoa`,
  },
  { region: "r1", suffixes: "tzen ten en tatu" },
  { region: "r2", suffixes: "ora garri garria or buru ren tza" },
  { replacement: "jok", suffixes: "joka" },
  { replacement: "tra", suffixes: "trako" },
  { replacement: "minutu", suffixes: "minutuko" },
  { replacement: "zehar", suffixes: "zehar" },
  { replacement: "geldi", suffixes: "geldi" },
  { replacement: "igaro", suffixes: "igaro" },
  { replacement: "aurka", suffixes: "aurka" },
]);
const ADJECTIVES = step<Rule>([
  {
    region: "rv",
    suffixes: `dade date era ero gi go ik keria ki la lanik larik rik ro tade tate to ztik`,
  },
  { replacement: "z", suffixes: "zlea" },
]);

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiou");
  const r1 = word.region();
  const regions = { rv: word.romanceRegion(), r1, r2: word.region(r1) };

  // A replacement is set aside, and the search goes on in front of it.
  let kept = "";
  for (const table of [VERBS, NOUNS, ADJECTIVES]) {
    let isChanged: boolean;
    do {
      const replacement = word.find(table)?.replacement ?? "";
      isChanged = applyStep(word, table, regions);
      if (isChanged) word.remove(replacement);
      kept = replacement + kept;
    } while (isChanged && table !== ADJECTIVES);
  }
  return word.text + kept;
}
