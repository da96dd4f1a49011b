/** A Lithuanian stemmer, on the suffix lists that Dainius Jocas contributed to Snowball. */
import { applyStep, type Rule, step } from "./rules.ts";
import { Word } from "./word.ts";

/** Endings that look like others, each with the form that keeps its stem whole. */
const CONFLICTS = step<Rule>([
  { replacement: "aitė", suffixes: "aite aitės" },
  { replacement: "uotė", suffixes: "uote uotės" },
  { replacement: "okatė", suffixes: "okate okatės" },
  { replacement: "ėjimas", suffixes: "ėjime" },
  { replacement: "avimas", suffixes: "avime" },
  { replacement: "ojimas", suffixes: "ojime" },
  { replacement: "esys", suffixes: "esiu" },
  { replacement: "asys", suffixes: "asius" },
]);
const ENDINGS = step<Rule>([
  {
    suffixes: `a ai ais aisi am ame ams amės an as asi asis at ate atės au aus ausi auti e ei eisi
      enie enimis enims enio enis eniu eniui ens enti enyje enys enyse enį eria eriai erie
      erimi erims ers eryje erys eryse erį erų es esi i ia iai iais iam iame iams iamės
      ias iasi iat iate iatės iau iaus iauti ie iem iems ies iesi im imi imis ims imės
      inti inėti io ioje iomis ioms ion ios iose iosna ioti is isi it ite iu iui iuje iumi
      iun iuos iuose iuosi iuosna iuoti ius ią iąs ių k ki kimės kite o oj oje om ome omis
      oms omės on os ose osi osna ot ote oti otės s si siesi sim sime simės sit site sitės
      siu siuosi telėti terėti ti tum tumei tumeis tumeisi tumėm tumėme tumėmės tumėt
      tumėte tumėtės tute tųs tųsi u ui uisi uje umi umis ums un uo uos uose uosi uosna
      uoti us usi y yje ys yse ysis ysna yti ą ąs ąsi čiau čiausi ė ėj ėje ėjo ėjosi ėm
      ėme ėmis ėms ėmės ėn ės ėse ėsi ėsna ėt ėte ėti ėtės ę į įs ūs ų ųsi`,
  },
]);
const DERIVATIONS = step<Rule>([
  {
    suffixes: `ain ais aj am ant auj aus dam dav esn iais iaj iant ias iau iaus iej ies ing int ioj
      iok iop ios iuk iul iuoj iuos iuot iąj iąs išk iųj jam oj ok op os ot siant sv uliuk
      uoj uos uot utėait učiuk ykšt ykšč yl yt zgan ąj ąs ėj ėję ėl ėt ę ęs šv ųj`,
  },
]);
/** `t` and `d` soften in front of some endings. */
const SOFTENED = step<Rule>([{ suffixes: "č", replacement: "t" }, {
  suffixes: "dž",
  replacement: "d",
}]);

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "aeiyouąęįųėū");
  // In a long word, a first `a` is likely to belong to a prefix.
  const r1 = word.region(text.length > 6 && text[0] === "a" ? 1 : 0);

  applyStep(word, CONFLICTS);
  if (word.find(ENDINGS, r1)) word.cut();
  applyStep(word, SOFTENED);

  while (word.find(DERIVATIONS, r1)) word.cut();
  applyStep(word, SOFTENED);
  word.remove("gd", 0, "g");
  return word.text;
}
