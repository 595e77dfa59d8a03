/** The schemas of the shipped CustomResourceDefinitions. In a bundle, `dev/bundles.ts` puts them in this file's place. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import type { Schema } from './schema.ts'

function readSchema(folder: string): Schema {
  const file = new URL(`../../../../deploy/${folder}/crd.yaml`, import.meta.url)
  return parse(readFileSync(file, 'utf8')).spec.versions[0].schema.openAPIV3Schema
}

export const SCHEMAS = { AccountSet: readSchema('operator'), Login: readSchema('logins') }
