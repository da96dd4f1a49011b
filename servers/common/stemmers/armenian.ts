/** The Armenian stemmer, as snowballstem.org describes it, on the suffix lists of Astghik Mkrtchyan. */
import { suffixes, Word } from "./word.ts";

const ENDINGS = suffixes({
  plain: `ամբ ան անդ անը անով անում դ եր երդ երը երի երին երից երն երով երում ը ի ին ից ն ներ ներդ
    ները ների ներին ներից ներն ներով ներում ոջ ոջդ ոջը ոջից ոջս ով ոց ուդ ության ությանդ
    ությանը ությանն ությանս ուն ուց սա վա վան վանդ վանը վանից վանս վի վից վով ց ցից`,
});
const VERBS = suffixes({
  plain: `ա ալ ալիս ալով ալու ալուց ան անալ անք ավ ատել ար աց ացա ացան ացանք ացավ ացար ացաք ացի
    ացին ացինք ացիր ացիք ացնալ ացվել ացրեց ացրի ացրին ացրինք ացրիր ացրիք աք ել ելիս ելով
    ելու ելուց ենալ եց եցա եցավ եցար եցի եցին եցինք եցիր եցիք եցնել եցվել ըալ ըել կոտել նել
    ոտել ում չել ված վե վել վեցի վեցին վեցինք վեցիր վեցիք վում տել ցան ցանք ցաք ցնել`,
});
const ADJECTIVES = suffixes({
  plain: `ալի ական ակի ավետ ատ արան բար գին եկեն եղ են երեն երորդ ին իվ լայն կոտ ովին որակ որէն
    պես վուն րորդ`,
});
const NOUNS = suffixes({
  plain: `ալիք ածո ակ ան անակ անիք անօց ավոր արան արք գար եղէն ենք իլ իկ իչ իչք իք մունք յակ յուն
    ոնք որդ ոց ու ություն ուկ ուհի ույթ ույք ունք ուս ուստ չեք պան ստան վածք վոր ցի ք`,
});

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(text, "աէիօւեոը");
  const rv = word.after(true, 0);
  const r2 = word.region(word.region());
  if (word.find(ENDINGS, rv)) word.cut(r2);
  for (const table of [VERBS, ADJECTIVES, NOUNS]) {
    if (word.find(table, rv)) word.cut();
  }
  return word.text;
}
