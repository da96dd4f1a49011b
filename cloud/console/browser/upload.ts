/** Uploads files one by one under their exact names, and asks before one replaces another. */
import { element, findAll, problemOf } from "./dom.ts";
import { sendOnce } from "./forms.ts";

const NAME_IS_TAKEN = 412;
/** The key under which a message outlasts the reload of the page. */
const DONE_KEY = "upload-done";

/** Adds the charset to the type of a text in UTF-8, which a browser would else open as Windows-1252. */
async function withCharset(file: File): Promise<File> {
  if (!file.type.startsWith("text/")) return file;
  try {
    const text = file.stream().pipeThrough(new TextDecoderStream("utf-8", { fatal: true }));
    await text.pipeTo(new WritableStream());
  } catch {
    return file;
  }
  return new File([file], file.name, { type: `${file.type}; charset=utf-8` });
}

/** Returns `false` if the user keeps the file that has the same name. */
async function upload(url: string, file: File, mayReplace = false): Promise<boolean> {
  const body = new FormData();
  body.set("name", file.name);
  if (mayReplace) body.set("replace", "yes");
  body.set("file", file);
  const headers = { accept: "text/html" };
  const response = await fetch(url, { method: "POST", body, headers });

  if (response.status === NAME_IS_TAKEN) {
    return confirm(`${file.name} exists already. Replace it?`) && await upload(url, file, true);
  }
  if (!response.ok) throw await problemOf(response);
  return true;
}

for (const field of findAll<HTMLInputElement>(document, "#upload")) {
  const form = field.form!;
  const problem = element("p", { className: "banner", role: "alert" });
  const done = element("p", { className: "banner done", role: "status" });
  done.textContent = sessionStorage.getItem(DONE_KEY);
  sessionStorage.removeItem(DONE_KEY);
  if (done.textContent) form.closest("section")!.before(done);

  form.onsubmit = (event) => {
    event.preventDefault();
    done.remove();
    sendOnce(form, async () => {
      const names: string[] = [];
      for (const file of field.files!) {
        if (await upload(form.action, await withCharset(file))) names.push(file.name);
      }

      const uploaded = names.length === 1 ? names[0] : `${names.length} files`;
      sessionStorage.setItem(DONE_KEY, `Uploaded ${uploaded}.`);
      form.reset();
      location.reload();
    }).catch((error) => {
      problem.textContent = error.message;
      form.closest("section")!.before(problem);
    });
  };
}
