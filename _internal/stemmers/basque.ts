/** The Basque stemmer, as snowballstem.org describes it. */
import { type Suffixes, suffixes, Word } from "./word.ts";

/** A group is named after the region in which its suffixes are removed. Any other is replaced by its name. */
const VERBS = suffixes({
  rv: `ago aldatu aldi aldia an arazi ari atu atze bera bide bidea dako du dura ean era errez
    erreza eta etan etari ez eza ezin ezina gai gaia gailu gailua gaitz gaitza gale galea go
    gune gunea gura ide idea ka kaitz kaitza kan kari karia karri karria kera keta ki kide
    kidea kin kina kizun kizuna kor korra kuna kunde kundea kune kunea kuntza kura la lari
    le men mena or orra pen pena pera pide pidea rean rekin taile tailea taldi taldia tarazi
    tari tatu tezin tezina tio tu tun tuna tura tzaga tzaile tzailea tzaka tzake tzat tze
    tzeke tzez`,
  r2: "garri garria tza",
  atseden: "atseden",
  arabera: "arabera",
  baditu: "baditu",
});
const NOUNS = suffixes({
  rv: `ada ail aizun ak alde aldea aldi aldia anda anga antza ar ara ari aria aro aroa arte
    artea asi asia asun asuna aurre aurrea behar bera bizia burua dar dara degi degia denda
    di du dua dun duna duri duria duru durua egi egia ek eko eme emea ena enea eria ero eroa
    eroz eroza estu estua eta etako etan etara etxe etxea ez eza ezia ga gabe gabea gai gaia
    garna garren garrena ge gei geia gela gerren gerrena gibel gibela gile gilea gintza
    gintzo gintzu giro go goi gune gunea handi handia ka kabe kabea kada kail kaila kalde
    kaldea kan kana kari karia kera keria ket keta ki kia kide kin kina kintza kirri kirria
    ko koa koi koia koitz koitza kondo kondoa kor korra kote kotea kume kumea kuntza lari
    laria larri larria leku lekua liar liara mendi mendia mendu mendua mentu mentua min mina
    na nahi nahia ne nea ngo ngoa no noa ohi ohia oi oia ola ondo ondoa ontzi ontzia orde
    ordea ordu ordua oro oroa os osa oso osoa oste ostea pe pea pera ra ro sa ska skila sko
    sta ta tako takoa talde taldea taldi taldia tan tar tara tari taria tarik tariko taro
    taroa tasun tasuna te tea tegi tegia teria ti tia tiar tiara tila to toa toki tokia tra
    tsu tsua tto ttoa tu tua tuko txo txoa txu txua tz tzain tzaina tzale tzalea tzar tzara
    tzarra tzo tzoa tzu tzua una une unea urren urrena xka z za zain zaina zale zalea zaro
    zaroa zino zinoa zio zioa zione zionea zka zko zkoa zp zto ztoa zu zua ñi ño ñoa`,
  r1: "tzen ten en tatu",
  r2: "ora garri garria or buru ren tza",
  jok: "joka",
  tra: "trako",
  minutu: "minutuko",
  zehar: "zehar",
  geldi: "geldi",
  igaro: "igaro",
  aurka: "aurka",
});
const ADJECTIVES = suffixes({
  rv: `dade date era ero gi go ik keria ki la lanik larik rik ro tade tate to ztik`,
  z: "zlea",
});

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiou");
  const regions = new Map([["rv", word.romanceRegion()], ["r1", word.region()], [
    "r2",
    word.region(word.region()),
  ]]);
  // The search goes on in front of a replacement.
  let kept = "";
  const apply = (table: Suffixes<string>): boolean => {
    const group = word.find(table);
    if (group === undefined) return false;
    if (!regions.has(group)) kept = group + kept;
    return word.cut(regions.get(group));
  };
  while (apply(VERBS));
  while (apply(NOUNS));
  apply(ADJECTIVES);
  return word.text + kept;
}
