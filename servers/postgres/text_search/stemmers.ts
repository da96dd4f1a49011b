import { stem as armenian } from "../../../_internal/stemmers/armenian.ts";
import { stem as basque } from "../../../_internal/stemmers/basque.ts";
import { stem as catalan } from "../../../_internal/stemmers/catalan.ts";
import { stem as danish } from "../../../_internal/stemmers/danish.ts";
import { stem as dutch } from "../../../_internal/stemmers/dutch.ts";
import { stem as english } from "../../../_internal/stemmers/english.ts";
import { stem as estonian } from "../../../_internal/stemmers/estonian.ts";
import { stem as finnish } from "../../../_internal/stemmers/finnish.ts";
import { stem as french } from "../../../_internal/stemmers/french.ts";
import { stem as german } from "../../../_internal/stemmers/german.ts";
import { stem as greek } from "../../../_internal/stemmers/greek.ts";
import { stem as hindi } from "../../../_internal/stemmers/hindi.ts";
import { stem as hungarian } from "../../../_internal/stemmers/hungarian.ts";
import { stem as indonesian } from "../../../_internal/stemmers/indonesian.ts";
import { stem as irish } from "../../../_internal/stemmers/irish.ts";
import { stem as italian } from "../../../_internal/stemmers/italian.ts";
import { stem as lithuanian } from "../../../_internal/stemmers/lithuanian.ts";
import { stem as nepali } from "../../../_internal/stemmers/nepali.ts";
import { stem as norwegian } from "../../../_internal/stemmers/norwegian.ts";
import { stem as portuguese } from "../../../_internal/stemmers/portuguese.ts";
import { stem as romanian } from "../../../_internal/stemmers/romanian.ts";
import { stem as russian } from "../../../_internal/stemmers/russian.ts";
import { stem as spanish } from "../../../_internal/stemmers/spanish.ts";
import { stem as swedish } from "../../../_internal/stemmers/swedish.ts";
import { stem as turkish } from "../../../_internal/stemmers/turkish.ts";
import { stem as yiddish } from "../../../_internal/stemmers/yiddish.ts";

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
