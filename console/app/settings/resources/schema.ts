// The part of JSON Schema that the resource kinds use.

import { isTable, keysOf, type Table } from "./json";

export interface Schema {
  $ref?: string;
  $defs?: Record<string, Schema>;
  anyOf?: Schema[];
  oneOf?: Schema[];
  const?: string;
  enum?: string[];
  type?: string | string[];
  description?: string;
  default?: unknown;
  minimum?: number;
  maximum?: number;
  maxLength?: number;
  required?: string[];
  items?: Schema;
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
}

/** Without references and without the alternative `null`. */
function resolved(root: Schema, { $ref, anyOf, ...own }: Schema): Schema {
  const inner = $ref ? root.$defs?.[$ref.split("/").at(-1) ?? ""] : anyOf?.find((one) => one.type !== "null");
  const schema = { ...(inner && resolved(root, inner)), ...own };
  return Array.isArray(schema.type) ? { ...schema, type: schema.type.find((one) => one !== "null") } : schema;
}

function childSchema(root: Schema, parent: Schema, key: string): Schema {
  const other = typeof parent.additionalProperties === "object" ? parent.additionalProperties : {};
  return resolved(root, parent.properties?.[key] ?? parent.items ?? other);
}

export const schemaAt = (root: Schema, pointer: string): Schema => keysOf(pointer).reduce((parent, key) => childSchema(root, parent, key), root);

export const choicesOf = (schema: Schema): string[] | undefined => schema.enum ?? schema.oneOf?.flatMap((one) => one.const ?? []);

/** Without the optional tables whose fields were all emptied, which the server would refuse as incomplete. */
export function pruned(root: Schema, value: unknown, schema = root): unknown {
  if (Array.isArray(value)) return value.map((item) => pruned(root, item, childSchema(root, schema, "0")));
  if (!isTable(value)) return value;
  const kept: Table = {};
  for (const [key, item] of Object.entries(value)) {
    const own = childSchema(root, schema, key);
    const inner = pruned(root, item, own);
    const isOptional = !!schema.properties?.[key] && !schema.required?.includes(key);
    if (!(isOptional && own.required?.length && isTable(inner) && Object.keys(inner).length === 0)) kept[key] = inner;
  }
  return kept;
}
