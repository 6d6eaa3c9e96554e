// A document that AI agents answer from and agents search.

import { BookOpen } from "lucide-preact";
import type { VNode } from "preact";
import { TryQuestion } from "../../../knowledge/try";
import type { Resource } from "../draft";
import { FileField } from "../files";
import { Part } from "../groups";
import { textOf } from "../json";
import type { Listing } from "../list";
import { t } from "../messages";
import { Setting } from "../setting";

const Fields = (): VNode => (
  <Part id="document-content">
    <FileField at="/file" label={t("document-file")} hint={t("document-file-hint")} accept=".md,.markdown,.txt,.html,.htm,.pdf" required />
    <Setting at="/title" label="document-title" />
    <Setting at="/url" label="document-url" placeholder="https://help.example.com/returns" tidy={(typed) => typed.trim()} />
    <Setting at="/internal" label="document-internal" wide />
  </Part>
);

const More = ({ resources }: { resources: Resource[] }): VNode | null => (resources.length > 0 ? <TryQuestion agents={[]} /> : null);

export const documents: Listing = {
  id: "documents",
  icon: BookOpen,
  kinds: {
    document: {
      Fields,
      summary: ({ internal, title, file }) => [t(internal ? "document-is-internal" : "document-is-public"), textOf(title) ?? textOf(file)].join(" · "),
    },
  },
  variants: [{ id: "document", kind: "document", icon: BookOpen, name: "document" }],
  More,
};
