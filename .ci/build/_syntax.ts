/** Parses code for the steps of the builds, which together read the whole source several times. */
import ts from "npm:typescript@5.9.3";

/** No step reads the tags of a comment. */
const OPTIONS: ts.CreateSourceFileOptions = {
  languageVersion: ts.ScriptTarget.Latest,
  jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
};

/** The compiler's own way of doing this takes about as long as the parsing. */
function linkChildren(parent: ts.Node): void {
  ts.forEachChild(parent, (child) => {
    (child as { parent: ts.Node }).parent = parent;
    linkChildren(child);
  });
}

/** Returns a tree whose nodes know their parents. The extension of `path` decides the language. */
export function parse(path: string, text: string): ts.SourceFile {
  const file = ts.createSourceFile(path, text, OPTIONS);
  linkChildren(file);
  return file;
}
