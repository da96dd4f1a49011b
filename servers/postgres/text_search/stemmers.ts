import { stem as armenian } from "../../common/stemmers/armenian.ts";
import { stem as basque } from "../../common/stemmers/basque.ts";
import { stem as catalan } from "../../common/stemmers/catalan.ts";
import { stem as danish } from "../../common/stemmers/danish.ts";
import { stem as dutch } from "../../common/stemmers/dutch.ts";
import { stem as english } from "../../common/stemmers/english.ts";
import { stem as estonian } from "../../common/stemmers/estonian.ts";
import { stem as finnish } from "../../common/stemmers/finnish.ts";
import { stem as french } from "../../common/stemmers/french.ts";
import { stem as german } from "../../common/stemmers/german.ts";
import { stem as greek } from "../../common/stemmers/greek.ts";
import { stem as hindi } from "../../common/stemmers/hindi.ts";
import { stem as hungarian } from "../../common/stemmers/hungarian.ts";
import { stem as indonesian } from "../../common/stemmers/indonesian.ts";
import { stem as irish } from "../../common/stemmers/irish.ts";
import { stem as italian } from "../../common/stemmers/italian.ts";
import { stem as lithuanian } from "../../common/stemmers/lithuanian.ts";
import { stem as nepali } from "../../common/stemmers/nepali.ts";
import { stem as norwegian } from "../../common/stemmers/norwegian.ts";
import { stem as portuguese } from "../../common/stemmers/portuguese.ts";
import { stem as romanian } from "../../common/stemmers/romanian.ts";
import { stem as russian } from "../../common/stemmers/russian.ts";
import { stem as spanish } from "../../common/stemmers/spanish.ts";
import { stem as swedish } from "../../common/stemmers/swedish.ts";
import { stem as turkish } from "../../common/stemmers/turkish.ts";
import { stem as yiddish } from "../../common/stemmers/yiddish.ts";

export const STEMMERS: Readonly<Record<string, (word: string) => string>> = {
  armenian,
  basque,
  catalan,
  danish,
  dutch,
  english,
  estonian,
  finnish,
  french,
  german,
  greek,
  hindi,
  hungarian,
  indonesian,
  irish,
  italian,
  lithuanian,
  nepali,
  norwegian,
  portuguese,
  romanian,
  russian,
  spanish,
  swedish,
  turkish,
  yiddish,
};
