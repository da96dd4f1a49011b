/** Typed facade of `@std/fmt/colors` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/fmt/colors.js";

type Paint = (text: string) => string;

export interface Rgb {
  r: number;
  g: number;
  b: number;
}

export const reset: Paint = npm.reset;
export const bold: Paint = npm.bold;
export const dim: Paint = npm.dim;
export const italic: Paint = npm.italic;
export const underline: Paint = npm.underline;
export const inverse: Paint = npm.inverse;
export const hidden: Paint = npm.hidden;
export const strikethrough: Paint = npm.strikethrough;
export const gray: Paint = npm.gray;
export const black: Paint = npm.black;
export const red: Paint = npm.red;
export const green: Paint = npm.green;
export const yellow: Paint = npm.yellow;
export const blue: Paint = npm.blue;
export const magenta: Paint = npm.magenta;
export const cyan: Paint = npm.cyan;
export const white: Paint = npm.white;
export const brightBlack: Paint = npm.brightBlack;
export const brightRed: Paint = npm.brightRed;
export const brightGreen: Paint = npm.brightGreen;
export const brightYellow: Paint = npm.brightYellow;
export const brightBlue: Paint = npm.brightBlue;
export const brightMagenta: Paint = npm.brightMagenta;
export const brightCyan: Paint = npm.brightCyan;
export const brightWhite: Paint = npm.brightWhite;
export const bgBlack: Paint = npm.bgBlack;
export const bgRed: Paint = npm.bgRed;
export const bgGreen: Paint = npm.bgGreen;
export const bgYellow: Paint = npm.bgYellow;
export const bgBlue: Paint = npm.bgBlue;
export const bgMagenta: Paint = npm.bgMagenta;
export const bgCyan: Paint = npm.bgCyan;
export const bgWhite: Paint = npm.bgWhite;
export const bgBrightBlack: Paint = npm.bgBrightBlack;
export const bgBrightRed: Paint = npm.bgBrightRed;
export const bgBrightGreen: Paint = npm.bgBrightGreen;
export const bgBrightYellow: Paint = npm.bgBrightYellow;
export const bgBrightBlue: Paint = npm.bgBrightBlue;
export const bgBrightMagenta: Paint = npm.bgBrightMagenta;
export const bgBrightCyan: Paint = npm.bgBrightCyan;
export const bgBrightWhite: Paint = npm.bgBrightWhite;
export const stripAnsiCode: Paint = npm.stripAnsiCode;
export const rgb8: (text: string, color: number) => string = npm.rgb8;
export const bgRgb8: (text: string, color: number) => string = npm.bgRgb8;
export const rgb24: (text: string, color: number | Rgb) => string = npm.rgb24;
export const bgRgb24: (text: string, color: number | Rgb) => string = npm.bgRgb24;
export const getColorEnabled: () => boolean = npm.getColorEnabled;
export const setColorEnabled: (value: boolean) => void = npm.setColorEnabled;
