<?xml version="1.0" encoding="UTF-8"?>
<ruleset name="lockkeeper" xmlns="http://pmd.sourceforge.net/ruleset/2.0.0">
  <description>PMD's recommended rules.</description>
  <rule ref="rulesets/java/quickstart.xml">
    <exclude name="AvoidUsingVolatile"/>
    <exclude name="CloseResource"/>
  </rule>
  <rule ref="category/java/errorprone.xml/CloseResource">
    <properties>
      <!-- The tests' fixture and their proxy close their resources at the end of each test. -->
      <property name="violationSuppressXPath"
                value="ancestor-or-self::ClassDeclaration[ends-with(@SimpleName, 'Test') or @SimpleName = 'Relay']"/>
    </properties>
  </rule>
</ruleset>
