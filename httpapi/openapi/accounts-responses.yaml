    LoggedIn:
      description: The client.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {description: The login cookie., schema: {type: string}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Client"}}}
    LoggedOut:
      description: The browser is logged out.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {description: Removes the login cookie., schema: {type: string}}
      content: {application/json: {schema: {type: object, required: [state, revision], properties: {state: {type: string, enum: [logged_out]}, revision: {$ref: "#/components/schemas/Revision"}}}}}
    Client:
      x-go-name: Identity
      description: The client.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Client"}}}
    Account:
      description: The account.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Account"}}}
    CreatedSecret:
      description: The new secret.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/CreatedSecret"}}}
    Accounts:
      description: The accounts.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {type: object, required: [accounts, revision], properties: {accounts: {type: array, items: {$ref: "#/components/schemas/Account"}}, revision: {$ref: "#/components/schemas/Revision"}}}}}
    AccountRemoved:
      description: The account is removed.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {type: object, required: [account, state, revision], properties: {account: {type: string}, state: {type: string, enum: [removed]}, revision: {$ref: "#/components/schemas/Revision"}}}}}
    Unauthenticated:
      description: The client is not authenticated.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [unauthenticated]}}}}}
    NoAccount:
      description: There is no such account.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [no_account, unknown_route, not_here]}}}}}
    AccountChanged:
      description: The precondition in If-Match or If-None-Match failed.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [bad_version]}}}}}
