import { compare } from "../tests/_test_compare.ts";

compare("`archive` streams a large file into a tar archive", [
  "sh git init -q; seq 700001 >large; echo small >small; git add .; git commit -qm one",
  "archive -o ../a.tar HEAD",
  "archive -o ../a.tgz HEAD",
  { run: "sh cksum <../a.tar; gzip -dc ../a.tgz | cksum", code: 0 },
]);
