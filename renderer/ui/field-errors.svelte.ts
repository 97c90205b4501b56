import { getContext, setContext } from 'svelte'
import type { FieldError } from '../../contract/api/problem-schema.ts'

const key = Symbol('fieldErrors')

/** Assigns a request's validation errors to form fields. */
export class FieldErrors {
  #all = $state.raw<readonly FieldError[]>([])
  readonly #shown = new Set<string>()

  /** Registers a field for `pointer`. Returns a function that unregisters it. */
  show(pointer: string): () => void {
    this.#shown.add(pointer)
    return () => this.#shown.delete(pointer)
  }

  at(pointer: string): string | undefined {
    const messages = this.#all.filter((error) => isAt(error, pointer)).map(({ message }) => message)
    return messages.length ? messages.join('; ') : undefined
  }

  /** Replaces the errors, and returns those that belong to no field. */
  set(errors: readonly FieldError[]): FieldError[] {
    this.#all = errors
    return errors.filter((error) => ![...this.#shown].some((pointer) => isAt(error, pointer)))
  }
}

const isAt = (error: FieldError, pointer: string) =>
  error.pointer === pointer || error.pointer.startsWith(`${pointer}/`)

/** Returns the errors of the enclosing form, or undefined outside a form. */
export const errorsOfForm = (): FieldErrors | undefined => getContext<FieldErrors | undefined>(key)

export const provideErrors = (): FieldErrors => setContext(key, new FieldErrors())
