    Role:
      type: string
      enum: [none, viewer, user, operator, admin]
    Secret:
      type: object
      required: [id, created]
      properties:
        id: {type: string, description: Identifies the secret within its account.}
        created: {$ref: "#/components/schemas/Time"}
        expires: {$ref: "#/components/schemas/Time"}
    AccountFields:
      type: object
      additionalProperties: false
      required: [role]
      properties:
        role: {$ref: "#/components/schemas/Role"}
        names: {type: array, items: {type: string}, description: "Names that the role applies to, including all names below them. `*` means all names."}
        certificates: {type: array, items: {type: string}, description: "Subjects and URIs of certificates that identify the account."}
        claims: {type: array, items: {type: string}, description: JWT claims. Any one of them identifies the account.}
        required_claims: {type: array, items: {type: string}, description: Claims that identify the account if a JWT has all of them.}
        new_secret: {type: boolean, description: "Replace all secrets with a new one, in the same commit."}
        note: {type: string}
    Account:
      type: object
      required: [account, role]
      properties:
        account: {type: string, description: Name of the account.}
        secrets: {type: array, items: {$ref: "#/components/schemas/Secret"}}
        role: {$ref: "#/components/schemas/Role"}
        names: {type: array, items: {type: string}, description: "Names that the role applies to, including all names below them. `*` means all names."}
        certificates: {type: array, items: {type: string}, description: "Subjects and URIs of certificates that identify the account."}
        claims: {type: array, items: {type: string}, description: JWT claims. Any one of them identifies the account.}
        required_claims: {type: array, items: {type: string}, description: Claims that identify the account if a JWT has all of them.}
        version: {type: integer, format: int64, description: "Increases with each change. The ETag header has the same value."}
        warning: {type: string, description: Present if the account may match more clients than intended.}
        secret: {type: string, description: The new secret. Present only if the request set new_secret.}
        note: {type: string}
    CreatedSecret:
      type: object
      required: [secret, account, role]
      properties:
        secret: {type: string, description: The bearer token to send in the Authorization header.}
        account: {type: string, description: Name of the account.}
        secrets: {type: array, items: {$ref: "#/components/schemas/Secret"}}
        role: {$ref: "#/components/schemas/Role"}
        names: {type: array, items: {type: string}, description: "Names that the role applies to, including all names below them. `*` means all names."}
        certificates: {type: array, items: {type: string}, description: "Subjects and URIs of certificates that identify the account."}
        claims: {type: array, items: {type: string}, description: JWT claims. Any one of them identifies the account.}
        required_claims: {type: array, items: {type: string}, description: Claims that identify the account if a JWT has all of them.}
        version: {type: integer, format: int64, description: "Increases with each change. The ETag header has the same value."}
        warning: {type: string, description: Present if the account may match more clients than intended.}
        note: {type: string}
    Client:
      x-go-name: Identity
      type: object
      required: [accounts, proof, role]
      properties:
        accounts:
          type: array
          items:
            type: object
            required: [account, role]
            properties:
              account: {type: string}
              role: {$ref: "#/components/schemas/Role"}
              names: {type: array, items: {type: string}}
        proof: {type: string, enum: [none, secret, certificate, jwt, socket], description: How the client authenticated.}
        role: {$ref: "#/components/schemas/Role", description: The client's highest role for any name.}
        open: {type: boolean, description: "The listener requires no account, and serves every client."}
        names: {type: array, items: {type: string}, description: Names that the role of a client without an account applies to.}
        expires: {$ref: "#/components/schemas/Time", description: When the new login expires.}
